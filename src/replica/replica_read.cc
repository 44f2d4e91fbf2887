// The reading half of Replica: fetches, offsets by time, the last records.
#include <algorithm>

#include "format/batch_converter.h"
#include "kafka/stored_batch.h"
#include "replica/read_conversion.h"
#include "replica/replica.h"
#include "replica/visible_start.h"
#include "rpc/yield.h"

namespace strom::replica {

using async::Task;
using model::Offset;

namespace {

constexpr size_t kScanReadBytes = 4 << 20;

Status check_projection(const model::TableBucket& bucket, model::LogFormat format, const FetchSpec& spec) {
  if (format != model::LogFormat::kArrow) {
    return make_error(ErrorCode::kInvalidColumnProjection,
                      "bucket {}: column projection requires the ARROW log format; the table's format is {}",
                      bucket, model::to_string(format));
  }
  if (!spec.projection.empty()) return {};
  return make_error(ErrorCode::kInvalidColumnProjection, "bucket {}: the projection has no columns", bucket);
}

bool hides_truncated(const model::TableInfo& table, const FetchSpec& spec) {
  return !table.is_topic() &&
         !(spec.reads_kept && table.refill.retained_since(model::Timestamp(0)) < model::Timestamp(INT64_MAX));
}

}  // namespace

Error Replica::not_caught_up() const {
  if (has_caught_up()) {
    return make_error(ErrorCode::kLeaderNotAvailable,
                      "bucket {} is rebuilding its lost writer snapshots; retry", bucket());
  }
  return make_error(ErrorCode::kLeaderNotAvailable,
                    "the leader of bucket {} has not caught up yet: it is at offset {} of {}; retry",
                    bucket(), high_watermark_, leader_start_);
}

Task<Status> Replica::catch_up() {
  auto self = shared_from_this();
  const async::Deadline deadline = async::Deadline::after(loop_, kCatchUpTime);
  while (check_leads().ok() &&
         (!has_caught_up() || (table_->is_topic() && !log_->transactions().is_known()))) {
    if (co_await moved_.wait(deadline) == async::WaitResult::kTimeout) co_return not_caught_up();
  }
  co_return check_leads();
}

Task<Result<FetchAnswer>> Replica::fetch(FetchSpec spec) {
  auto self = shared_from_this();
  if (!serves_as_follower(spec)) STROM_CO_TRY(check_leads());
  // A leader without followers only waits for its own disk. If that fails, it serves the committed rows.
  if (!has_caught_up() && durability_->holds_commits() && decides_alone(state_) && loop_.now() < catch_up_by_)
    STROM_CO_TRY(co_await catch_up());
  if (spec.project) STROM_CO_TRY(check_projection(bucket(), table_->options.log_format, spec));
  FetchAnswer answer{.high_watermark = high_watermark_,
                     .records = {},
                     .next = spec.from,
                     .first = spec.from,
                     .last_stable = readable_end()};
  answer.end = spec.uncommitted ? answer.high_watermark : answer.last_stable;
  if (answer.end == Offset(0) && answer.high_watermark > Offset(0) && !log_->transactions().is_known()) {
    co_return make_error(ErrorCode::kStorage, "the transactions of bucket {} are being recovered; retry",
                         bucket());
  }
  Offset start = log_->start_offset();
  if (spec.from < start) start = STROM_CO_TRY(co_await tiers_.start());
  // A segment with truncated rows stays for as long as its later rows do.
  if (hides_truncated(*table_, spec)) start = std::max(start, visible_start(*this, deleted_before_));
  // A consumer that has left the source early waits for the mirror. An error would reset its position.
  const bool awaits_mirror = mirror_.number() != 0 && table_->is_topic();
  if (spec.from < start || (spec.from > log_->end_offset() && !awaits_mirror)) {
    co_return co_await durability_->refusal(make_error(ErrorCode::kLogOffsetOutOfRange,
                                                       "bucket {} has offsets {} to {}; {} is out of range",
                                                       bucket(), start, log_->end_offset(), spec.from));
  }
  if (!spec.counts_only) answer.read_replica = redirect(spec);
  if (answer.read_replica) co_return answer;
  if (spec.from >= answer.end || (spec.max_bytes == 0 && !spec.at_least_one_batch)) co_return answer;
  if (spec.counts_only && measure(spec, answer)) co_return answer;
  STROM_CO_TRY(co_await read_batches(std::move(spec), answer));
  co_return answer;
}

// Returns false if only a read can tell the size.
bool Replica::measure(const FetchSpec& spec, FetchAnswer& answer) {
  if (spec.project || spec.filter || table_->is_topic() != spec.kafka_batches ||
      spec.from < tiers_.base_end())
    return false;
  const std::optional<log::BatchExtent> extent =
      log_->measure({.from = spec.from, .upper_bound = answer.end, .max_bytes = spec.max_bytes});
  if (!extent) return false;
  answer.next = extent->next_offset;
  answer.measured = extent->bytes - (spec.kafka_batches ? extent->batches * kafka::kStoredOverhead : 0);
  return true;
}

Task<Status> Replica::read_batches(FetchSpec spec, FetchAnswer& answer) {
  ReadSchema target{.id = spec.schema.value_or(table_->schema_id), .format = table_->options.log_format};
  if (spec.project) target.positions = std::move(spec.projection);
  // Kafka batches have no statistics.
  const bool filters = target.format == model::LogFormat::kArrow && !table_->is_topic();
  log::ReadRequest request{.from = spec.from,
                           .upper_bound = answer.end,
                           .max_bytes = spec.max_bytes,
                           .at_least_one_batch = spec.at_least_one_batch,
                           .largest_batch = spec.largest_batch,
                           .filter = filters ? spec.filter : nullptr};
  if (spec.accepts_file_ranges) request.file_range = {.stable_end = answer.end, .min_schema = target.id};
  const async::Instant began = loop_.now();
  auto reading = spec.kafka_batches   ? read_kafka_batches(request, !spec.uncommitted, answer)
                 : table_->is_topic() ? read_topic(request, target, answer.records)
                 : spec.project       ? read_projected(request, target)
                                      : tiers_.read(request);
  auto read = co_await std::move(reading);
  if (!read.ok()) co_return std::move(read).error();
  if (auto pending = ReadConversion::pending(target, read->records.view()); pending.empty()) {
    answer.records.add(std::move(read->records));
    answer.records.add(std::move(read->range));
  } else {
    ReadConversion conversion(*schemas_, target, loop_, pool());
    answer.records = STROM_CO_TRY(co_await conversion.convert(std::move(pending), request, *read));
  }
  if (!answer.records.empty()) table_traffic().fetches.observe(loop_.now() - began);
  answer.next = read->next_offset;
  answer.first = std::max(spec.from, read->base_offset);
  answer.too_large = read->too_large;
  if (read->next_offset == answer.end && read->last_left_out) {
    answer.last_left_out = std::max(spec.from, *read->last_left_out);
  }
  // What was left out took time, and the reader may want many buckets: others have their turn first.
  if (answer.first > spec.from) co_await rpc::Yield{loop_};
  co_return Status();
}

// Most batches are written with the reader's schema. A plan for another one is made when a batch needs it,
// and keeps the columns from which ReadConversion makes the wanted ones.
Task<Result<log::ReadResult>> Replica::read_projected(log::ReadRequest request, ReadSchema target) {
  log::Projection plans;
  plans[target.id] = STROM_CO_TRY(co_await schemas_->projection(target.id, target.positions));
  while (true) {
    request.projection = std::make_shared<const log::Projection>(plans);
    auto read = co_await tiers_.read(request);
    if (!read.ok() || !read->records.empty() || !read->unknown_schema) co_return read;
    const model::SchemaId other = *read->unknown_schema;
    const auto converter = STROM_CO_TRY(co_await schemas_->converter(other, target));
    plans[other] = STROM_CO_TRY(co_await schemas_->projection(other, converter->source_positions()));
  }
}

Task<Result<Offset>> Replica::offset_at(model::Timestamp timestamp, model::Timestamp now) {
  auto self = shared_from_this();
  STROM_CO_TRY(co_await catch_up());
  // While the clock is behind the newest batch, that batch's time is the bucket's present.
  const model::Timestamp present = std::max(now, log_->max_timestamp());
  if (timestamp > present) {
    co_return make_error(ErrorCode::kInvalidTimestamp,
                         "the timestamp {} is in the future: the server time is {}", timestamp, present);
  }
  auto found = co_await tiers_.offset_for_timestamp(timestamp);
  if (!found.ok()) co_return std::move(found).error();
  const Offset end = readable_end();
  co_return std::min(std::max(found->value_or(end), visible_start(*this, deleted_before_)), end);
}

Task<Result<rpc::Payload>> Replica::last_records(int64_t limit, size_t max_bytes) {
  auto self = shared_from_this();
  STROM_CO_TRY(co_await catch_up());
  if (limit < 0) {
    co_return make_error(ErrorCode::kLogOffsetOutOfRange, "bucket {}: the limit is {}, expected 0 or more",
                         bucket(), limit);
  }
  if (table_->is_topic()) co_return co_await last_topic_records(limit, max_bytes);
  const Offset end = high_watermark_;
  Offset from = std::max(end - limit, visible_start(*this, deleted_before_));
  if (from < log_->start_offset()) from = std::max(from, STROM_CO_TRY(co_await tiers_.start()));
  const ReadSchema target{.id = table_->schema_id, .format = table_->options.log_format};
  ReadConversion conversion(*schemas_, target, loop_, pool());
  rpc::Payload records;
  while (from < end) {
    const size_t left = max_bytes - records.size();
    const log::ReadRequest request{
        .from = from, .upper_bound = end, .max_bytes = std::min(left, kScanReadBytes), .largest_batch = left};
    rpc::Payload batches;
    auto read = co_await tiers_.read(request);
    if (!read.ok()) co_return std::move(read).error();
    batches.add(read->records);
    if (auto pending = ReadConversion::pending(target, read->records.view()); !pending.empty())
      batches = STROM_CO_TRY(co_await conversion.convert(std::move(pending), request, *read));
    if (read->too_large > 0) {
      co_return make_error(
          ErrorCode::kRecordTooLarge,
          "the last {} records of bucket {} exceed {} bytes; lower the limit, or scan the log", limit,
          bucket(), max_bytes);
    }
    if (batches.empty()) break;
    from = read->next_offset;
    records.add(batches);
  }
  co_return records;
}

}  // namespace strom::replica
