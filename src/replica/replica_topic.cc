// Reads of a Kafka topic, whose log has stored Kafka batches: consumers get them with their own prefix, and
// Fluss clients get Arrow.
#include "kafka/arrow_batches.h"
#include "replica/replica.h"

namespace strom::replica {

using async::Task;

namespace {

// Each batch of the range is sent from the file, except its header.
void add_ranged_batches(const log::ReadResult& read, rpc::Payload& records) {
  const std::vector<log::BatchPosition>& batches = read.range_batches;
  STROM_CHECK(!batches.empty() && batches.front().position == read.range.offset);
  const SharedBuffer prefixes(batches.size() * kafka::kBatchPrefixBytes);
  async::FileRange rest = read.range;
  for (size_t i = 0; i < batches.size(); ++i) {
    (void)rest.take_front(format::kMinLogBatchHeaderSize);
    const size_t body = i + 1 < batches.size() ? batches[i + 1].position - rest.offset : rest.size;
    const size_t at = i * kafka::kBatchPrefixBytes;
    kafka::write_batch_prefix(prefixes.data() + at, batches[i].offset, body);
    records.add(Slice(prefixes).sub(at, kafka::kBatchPrefixBytes));
    records.add(rest.take_front(body));
  }
}

Status add_kafka_batches(const log::ReadResult& read, rpc::Payload& records) {
  if (read.range.size > 0) add_ranged_batches(read, records);
  if (read.records.empty()) return {};
  for (Slice& part : STROM_TRY(kafka::to_fetched(read.records))) records.add(std::move(part));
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

}  // namespace

// Adds the batches to `records`, and returns only their offsets. A filter has no effect, because Kafka
// batches have no statistics.
Task<Result<log::ReadResult>> Replica::read_topic(log::ReadRequest request, ReadSchema target,
                                                  bool kafka_batches, rpc::Payload& records) {
  request.filter = nullptr;
  if (!kafka_batches) request.file_range.reset();
  if (request.file_range)
    request.file_range = {.stable_end = request.file_range->stable_end, .replaces_headers = true};
  if (!target.positions.empty())
    STROM_CO_TRY(co_await schemas_->projection(table_->schema_id, target.positions));
  log::ReadResult read = STROM_CO_TRY(co_await tiers_.read(request));
  if (kafka_batches) {
    STROM_CO_TRY(add_kafka_batches(read, records));
  } else if (!read.records.empty()) {
    kafka::ArrowRequest wanted{request.from, std::move(target.positions), request.max_bytes,
                               request.at_least_one_batch, request.largest_batch};
    STROM_CO_TRY(co_await add_arrow_batches(loop_, pool(), std::move(wanted), read, records));
  }
  co_return log::ReadResult{
      .base_offset = read.base_offset, .next_offset = read.next_offset, .too_large = read.too_large};
}

}  // namespace strom::replica
