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

}  // namespace strom::server
