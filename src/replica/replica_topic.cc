// Reads of a Kafka topic, whose log has stored Kafka batches: consumers get them with their own prefix, and
// Fluss clients get Arrow.
#include <deque>

#include "kafka/arrow_batches.h"
#include "kafka/gap_batches.h"
#include "replica/replica.h"

namespace strom::replica {

using async::Task;
using model::Offset;

namespace {

// Each batch of the range is sent from the file, except its header. As in kafka::to_fetched(), one without
// records is left out.
void add_ranged_batches(const log::ReadResult& read, const model::EpochStart& epochs, rpc::Payload& records) {
  const std::vector<log::BatchPosition>& batches = read.range_batches;
  STROM_CHECK(!batches.empty() && batches.front().position == read.range.offset);
  const SharedBuffer prefixes(batches.size() * kafka::kBatchPrefixBytes);
  async::FileRange rest = read.range;
  for (size_t i = 0; i < batches.size(); ++i) {
    (void)rest.take_front(format::kMinLogBatchHeaderSize);
    const size_t body = i + 1 < batches.size() ? batches[i + 1].position - rest.offset : rest.size;
    if (body == kafka::kBatchHeaderBytes - kafka::kBatchPrefixBytes &&
        (i + 1 < batches.size() || !records.empty())) {
      (void)rest.take_front(body);
      continue;
    }
    const size_t at = i * kafka::kBatchPrefixBytes;
    kafka::write_batch_prefix(prefixes.data() + at, batches[i].offset, body,
                              epochs.epoch_of(batches[i].offset));
    records.add(Slice(prefixes).sub(at, kafka::kBatchPrefixBytes));
    records.add(rest.take_front(body));
  }
}

Status add_kafka_batches(const log::ReadResult& read, const model::EpochStart& epochs,
                         rpc::Payload& records) {
  if (read.range.size > 0) add_ranged_batches(read, epochs, records);
  if (read.records.empty()) return {};
  for (Slice& part : STROM_TRY(kafka::to_fetched(read.records, epochs))) records.add(std::move(part));
  return {};
}

// Even a small batch may decompress to many megabytes, so the conversion never runs on a shard.
Task<Status> add_arrow_batches(async::EventLoop& loop, async::Worker* pool, kafka::ArrowRequest wanted,
                               log::ReadResult& read, rpc::Payload& records) {
  auto work = [stored = read.records, wanted = std::move(wanted)] {
    return kafka::to_arrow(stored.view(), wanted);
  };
  auto converted = pool != nullptr ? co_await async::run_on(*pool, loop, std::move(work)) : work();
  if (!converted.ok()) co_return std::move(converted).error();
  for (Slice& part : converted->parts) records.add(std::move(part));
  if (converted->stopped_at) {
    read.next_offset = *converted->stopped_at;
    read.too_large = converted->too_large;
    if (records.empty()) read.base_offset = read.next_offset;
  }
  co_return Status();
}

// Removes the batches that have no record at or after `from`. That may need a decompression too.
Task<Status> skip_leading_gap(async::EventLoop& loop, async::Worker* pool, Offset from,
                              log::ReadResult& read) {
  auto work = [stored = read.records, from] { return kafka::leading_gap(stored.view(), from); };
  const auto gap = pool != nullptr ? co_await async::run_on(*pool, loop, std::move(work)) : work();
  if (!gap.ok()) co_return gap.error();
  read.records = read.records.sub(gap->bytes, read.records.size() - gap->bytes);
  read.base_offset = gap->next;
  co_return Status();
}

log::ReadResult without_batches(const log::ReadResult& read) {
  return {.base_offset = read.base_offset, .next_offset = read.next_offset, .too_large = read.too_large};
}

// The fewest of the newest Arrow batches that have `limit` rows.
struct LastBatches {
  static int64_t rows_in(const Slice& batch) {
    return format::LogBatchHeader::parse(batch.view()).value().record_count;
  }

  void add(const Slice& batch) {
    if (rows_in(batch) == 0) return;
    batches.push_back(batch);
    rows += rows_in(batch);
    bytes += batch.size();
    for (; batches.size() > 1 && rows - rows_in(batches.front()) >= limit; batches.pop_front()) {
      rows -= rows_in(batches.front());
      bytes -= batches.front().size();
    }
  }

  int64_t limit = 0;
  std::deque<Slice> batches = {};
  int64_t rows = 0;
  size_t bytes = 0;
};

}  // namespace

// Adds Arrow batches to `records`, and returns only their offsets.
Task<Result<log::ReadResult>> Replica::read_topic(log::ReadRequest request, ReadSchema target,
                                                  rpc::Payload& records) {
  request.file_range.reset();
  if (!target.positions.empty())
    STROM_CO_TRY(co_await schemas_->projection(table_->schema_id, target.positions));
  remote::CommittedRead found = STROM_CO_TRY(co_await tiers_.read_committed(request));
  log::ReadResult& read = found.read;
  if (!read.records.empty()) {
    kafka::ArrowRequest wanted{request.from,          std::move(target.positions),
                               request.max_bytes,     request.at_least_one_batch,
                               request.largest_batch, kafka::HiddenBatches(std::move(found.aborted))};
    STROM_CO_TRY(co_await add_arrow_batches(loop_, pool(), std::move(wanted), read, records));
  }
  co_return without_batches(read);
}

// Likewise for Kafka batches. The first one has a record at or after `request.from`, unless compaction
// or a mirror has left none. The others have records too.
Task<Result<log::ReadResult>> Replica::read_kafka_batches(log::ReadRequest request, bool committed,
                                                          FetchAnswer& answer) {
  const Offset from = request.from;
  if (request.file_range)
    request.file_range = {.stable_end = request.file_range->stable_end, .replaces_headers = true};
  while (request.from < request.upper_bound) {
    remote::CommittedRead found;
    if (committed) {
      found = STROM_CO_TRY(co_await tiers_.read_committed(request));
    } else {
      found.read = STROM_CO_TRY(co_await tiers_.read(request));
    }
    log::ReadResult& read = found.read;
    if (read.records.empty() && read.range.size == 0)
      co_return log::ReadResult{.base_offset = from, .next_offset = from, .too_large = read.too_large};
    if (kafka::starts_sparse(read.records.view())) {
      STROM_CO_TRY(co_await skip_leading_gap(loop_, pool(), request.from, read));
      request.from = read.base_offset;
      if (read.records.empty()) continue;
    }
    STROM_CO_TRY(add_kafka_batches(read, epoch_start(), answer.records));
    for (const model::AbortedRange& range : found.aborted)
      answer.aborted.push_back({range.producer_id, range.first_offset});
    co_return without_batches(read);
  }
  answer.records.add(Slice::own(kafka::gap_batch(request.upper_bound, epoch_start())));
  co_return log::ReadResult{.base_offset = request.upper_bound, .next_offset = request.upper_bound};
}

// Offsets do not count a topic's rows, so the range grows until it has enough of them.
Task<Result<rpc::Payload>> Replica::last_topic_records(int64_t limit, size_t max_bytes) {
  const Offset end = readable_end();
  const ReadSchema target{.id = table_->schema_id, .format = table_->options.log_format};
  for (int64_t span = std::min(limit, end.value);; span += std::min(span, end.value - span)) {
    Offset start = deleted_before_;
    if (end - span < log_->start_offset()) start = std::max(start, STROM_CO_TRY(co_await tiers_.start()));
    LastBatches last{.limit = limit};
    for (Offset from = std::max(end - span, start); from < end;) {
      rpc::Payload batches;
      const log::ReadRequest request{.from = from, .upper_bound = end};
      from = STROM_CO_TRY(co_await read_topic(request, target, batches)).next_offset;
      if (batches.empty()) break;
      for (const Slice& batch : batches.parts()) last.add(batch);
      if (last.bytes > max_bytes) {
        co_return make_error(
            ErrorCode::kRecordTooLarge,
            "the last {} records of bucket {} exceed {} bytes; lower the limit, or scan the log", limit,
            bucket(), max_bytes);
      }
    }
    if (last.rows < limit && end - span > start) continue;
    rpc::Payload records;
    for (const Slice& batch : last.batches) records.add(batch);
    co_return records;
  }
}

}  // namespace strom::replica
