#include "server/kafka/partition_reader.h"

#include "server/kafka/kafka_shard.h"
#include "server/kafka/leader_epochs.h"
#include "server/kafka/table_reader.h"

namespace strom::server {

using async::Task;
using model::Offset;

namespace {

// Records below this offset were deleted with DeleteRecords, although their segments may still exist.
Offset deleted_before(const replica::Replica& replica) {
  return replica.table().options.topic.start_offset(replica.bucket().bucket);
}

// A read of the local log must not depend on remote storage.
Offset known_start(replica::Replica& replica) {
  const remote::TieredLog& tiers = replica.tiers();
  Offset start = replica.log().start_offset();
  if (start > Offset(0) && tiers.store() != nullptr) {
    if (tiers.last_remote() == nullptr) return Offset(-1);
    start = remote::LogRanges::of(tiers.last_remote()->manifest, start).start;
  }
  return std::max(start, deleted_before(replica));
}

}  // namespace

Task<Result<replica::FetchAnswer>> fetch_partition(TabletShard& shard,
                                                   std::shared_ptr<replica::Replica> replica,
                                                   replica::FetchSpec spec) {
  if (spec.leader_epoch) STROM_CO_TRY(check_leader_epoch(*replica, spec.leader_epoch->value));
  if (spec.from < deleted_before(*replica)) {
    co_return make_error(ErrorCode::kLogOffsetOutOfRange,
                         "the records of bucket {} before offset {} were deleted", replica->bucket(),
                         deleted_before(*replica));
  }
  spec.kafka_batches = replica->table().is_topic();
  auto reading = spec.kafka_batches ? replica->fetch(spec) : fetch_table_rows(shard, replica, spec);
  Result<replica::FetchAnswer> read = co_await std::move(reading);
  if (read.ok()) read->log_start = known_start(*replica);
  co_return read;
}

Task<Result<replica::FetchAnswer>> fetch_uncommitted(TabletShard& shard,
                                                     std::shared_ptr<replica::Replica> replica,
                                                     replica::FetchSpec spec) {
  spec.uncommitted = replica->table().is_topic();
  return fetch_partition(shard, std::move(replica), std::move(spec));
}

Task<Result<Offset>> partition_start(replica::Replica& replica) {
  const Offset stored = STROM_CO_TRY(co_await replica.tiers().start());
  co_return std::max(stored, deleted_before(replica));
}

// No batch is committed before the timestamp of its records, so the search starts at that commit time.
Task<Result<std::optional<kafka::TimedOffset>>> offset_at_time(TabletShard& shard, replica::Replica& replica,
                                                               model::Timestamp time,
                                                               async::Instant deadline) {
  if (!replica.table().is_topic()) co_return co_await table_offset_at_time(replica, time);
  const Offset end = replica.high_watermark();
  const std::optional<Offset> committed = STROM_CO_TRY(co_await replica.tiers().offset_for_timestamp(time));
  kafka::TimedOffset least{std::max(committed.value_or(end), deleted_before(replica)), time};
  while (least.offset < end) {
    if (shard.kafka->scope.stopping()) co_return Services::stopping();
    if (replica.loop().now() >= deadline) {
      co_return make_error(ErrorCode::kRequestTimeOut,
                           "timed out searching bucket {} for timestamp {}, at offset {}", replica.bucket(),
                           time, least.offset);
    }
    const log::ReadResult read =
        STROM_CO_TRY(co_await replica.tiers().read({.from = least.offset, .upper_bound = end}));
    if (read.records.empty())
      co_return make_error(ErrorCode::kNotLeaderOrFollower, "the log of bucket {} was truncated",
                           replica.bucket());
    auto search = [stored = read.records, least] { return kafka::find_record(stored.view(), least); };
    auto found =
        co_await async::run_on(shard.kafka->services.runtime().pool(), replica.loop(), std::move(search));
    if (!found.ok() || *found) co_return found;
    least.offset = read.next_offset;
  }
  co_return std::optional<kafka::TimedOffset>();
}

}  // namespace strom::server
