#include "ingest/topic_mirror/batch_assembly.h"

#include "kafka/batch_builder.h"

namespace strom::ingest::topic_mirror {

namespace {

// A batch has at most 2^31 - 1 offsets.
constexpr int64_t kMaxAssembledDelta = INT32_MAX - 1;

size_t assembled_size(const kafka::Record& record) {
  constexpr size_t kMaxRecordFraming = 36;
  return kMaxRecordFraming + (record.key ? record.key->size() : 0) +
         (record.value ? record.value->size() : 0) + record.headers.size();
}

// With LogAppendTime, a batch has one timestamp for all its records.
bool shares_timestamp_base(const kafka::Record& first, const kafka::Record& record, bool log_append_time) {
  int64_t delta = 0;
  return !__builtin_sub_overflow(record.timestamp, first.timestamp, &delta) &&
         (delta == 0 || !log_append_time);
}

}  // namespace

std::vector<Buffer> assemble_batches(std::span<const kafka::Record> records, AssemblyOptions options) {
  std::vector<Buffer> batches;
  for (model::Offset base = options.from; !records.empty();) {
    const kafka::Record& first = records.front();
    if (first.offset - base > kMaxAssembledDelta) base = first.offset;
    size_t bytes = assembled_size(first);
    size_t count = 1;
    for (; count < records.size(); ++count) {
      const kafka::Record& record = records[count];
      if (bytes + assembled_size(record) > options.batch_bytes || record.offset - base > kMaxAssembledDelta ||
          !shares_timestamp_base(first, record, options.log_append_time))
        break;
      bytes += assembled_size(record);
    }
    // No reader decompresses more than the limit.
    const auto compression = bytes > kafka::kMaxBatchBytes ? kafka::Compression::kNone : options.compression;
    kafka::BatchBuilder builder(
        {.base_offset = base,
         .compression = compression,
         .flags = options.log_append_time ? kafka::BatchHeader::kLogAppendTime : uint16_t{0},
         .base_timestamp = first.timestamp});
    builder.reserve(bytes);
    for (const kafka::Record& record : records.first(count)) builder.add(record);
    batches.push_back(std::move(builder).finish());
    // The buffer of a compressed batch has room for the worst case.
    if (compression != kafka::Compression::kNone) batches.back().shrink_to_fit();
    base = records[count - 1].offset + 1;
    records = records.subspan(count);
  }
  return batches;
}

}  // namespace strom::ingest::topic_mirror
