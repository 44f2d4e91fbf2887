#include "server/kafka/table_reader.h"

#include "async/worker.h"
#include "kafka/gap_batches.h"
#include "kafka/table_records.h"
#include "server/kafka/kafka_shard.h"

namespace strom::server {

using async::Task;
using model::Offset;

namespace {

// A fetch passes this many reads without a row, and then only moves the consumer's position.
constexpr int kMaxReadsWithoutRows = 64;

// The result has no records if its offsets have no rows.
Task<Result<replica::FetchAnswer>> convert_table_rows(TabletShard& shard,
                                                      std::shared_ptr<replica::Replica> replica,
                                                      replica::FetchSpec spec) {
  const MetadataCache::Table* known = shard.metadata.find(replica->bucket().table);
  if (known == nullptr)
    co_return make_error(ErrorCode::kNotLeaderOrFollower, "table {} has changed; retry", replica->path());
  const std::shared_ptr<const model::TableInfo> table = known->info;
  spec.schema = table->schema_id;
  spec.accepts_file_ranges = false;
  replica::FetchAnswer answer = STROM_CO_TRY(co_await replica->fetch(spec));
  if (answer.records.empty()) co_return answer;
  auto convert = [table, rows = std::exchange(answer.records, {}), from = spec.from,
                  max_bytes = spec.max_bytes] {
    return kafka::table_records(*table, rows.flatten().view(), from, max_bytes);
  };
  kafka::TableRecords converted = STROM_CO_TRY(
      co_await async::run_on(shard.kafka->services.runtime().pool(), replica->loop(), std::move(convert)));
  // Only a single record exceeds max_bytes.
  const size_t size = converted.batches.size();
  const bool fits = size <= spec.max_bytes || (spec.at_least_one_batch && size <= spec.largest_batch);
  answer.first = spec.from;
  answer.next = fits ? converted.next : spec.from;
  answer.too_large = !fits && spec.at_least_one_batch ? size : 0;
  if (fits)
    answer.records.add(
        Slice::own(kafka::batches_with_records(std::move(converted.batches), replica->epoch_start())));
  co_return answer;
}

}  // namespace

Task<Result<replica::FetchAnswer>> fetch_table_rows(TabletShard& shard,
                                                    std::shared_ptr<replica::Replica> replica,
                                                    replica::FetchSpec spec) {
  const Offset from = spec.from;
  for (int reads = 1;; ++reads) {
    replica::FetchAnswer answer = STROM_CO_TRY(co_await convert_table_rows(shard, replica, spec));
    if (!answer.records.empty() || answer.measured > 0) co_return answer;
    if (answer.next == spec.from) {
      answer.first = answer.next = from;
      co_return answer;
    }
    spec.from = answer.next;
    if (answer.next < answer.end && reads < kMaxReadsWithoutRows) continue;
    answer.first = answer.next;
    answer.records.add(Slice::own(kafka::gap_batch(answer.next, replica->epoch_start())));
    co_return answer;
  }
}

Task<Result<std::optional<kafka::TimedOffset>>> table_offset_at_time(replica::Replica& replica,
                                                                     model::Timestamp time) {
  const Offset end = replica.high_watermark();
  const Offset offset = STROM_CO_TRY(co_await replica.tiers().offset_for_timestamp(time)).value_or(end);
  if (offset >= end) co_return std::optional<kafka::TimedOffset>();
  const log::ReadResult read =
      STROM_CO_TRY(co_await replica.tiers().read({.from = offset, .upper_bound = end, .max_bytes = 1}));
  const auto header = format::LogBatchHeader::parse(read.records.view());
  if (!header.ok())
    co_return make_error(ErrorCode::kNotLeaderOrFollower, "the log of bucket {} was truncated",
                         replica.bucket());
  co_return std::optional(kafka::TimedOffset{offset, header->commit_timestamp});
}

}  // namespace strom::server
