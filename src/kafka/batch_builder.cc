#include "kafka/batch_builder.h"

#include <algorithm>
#include <bit>

namespace strom::kafka {
namespace {

uint64_t zigzag(int64_t value) {
  return (static_cast<uint64_t>(value) << 1) ^ static_cast<uint64_t>(value >> 63);
}

int64_t number_size(int64_t value) {
  return (static_cast<int64_t>(std::bit_width(zigzag(value) | 1)) + 6) / 7;
}

void append_number(Buffer& to, int64_t value) {
  uint64_t bits = zigzag(value);
  for (; bits >= 0x80; bits >>= 7) to.push_back(static_cast<uint8_t>(bits | 0x80));
  to.push_back(static_cast<uint8_t>(bits));
}

int64_t nullable_size(const std::optional<ByteView>& bytes) {
  return bytes ? number_size(std::ssize(*bytes)) + std::ssize(*bytes) : 1;
}

void append_nullable(Buffer& to, const std::optional<ByteView>& bytes) {
  append_number(to, bytes ? std::ssize(*bytes) : -1);
  if (bytes) append(to, *bytes);
}

}  // namespace

void append_header(Buffer& headers, const RecordHeader& header) {
  append_nullable(headers, as_bytes(header.key));
  append_nullable(headers, header.value);
}

BatchBuilder::BatchBuilder(BatchHeader header) : header_(header), bytes_(kBatchHeaderBytes) {
  header_.record_count = 0;
}

void BatchBuilder::count(const Record& record) {
  const int64_t delta = record.offset - header_.base_offset;
  STROM_CHECK(delta > last_delta_ && delta <= INT32_MAX, "offset {} is out of order in a batch at {}",
              record.offset, header_.base_offset);
  last_delta_ = delta;
  header_.last_offset_delta = std::max(header_.last_offset_delta, static_cast<int32_t>(delta));
  header_.max_timestamp =
      header_.record_count == 0 ? record.timestamp : std::max(header_.max_timestamp, record.timestamp);
  ++header_.record_count;
}

void BatchBuilder::add(const Record& record) {
  // Records from a batch keep its base timestamp, since their deltas from another one could grow or overflow.
  if (header_.record_count == 0 && header_.base_timestamp == -1 && record.encoded.empty())
    header_.base_timestamp = record.timestamp;
  int64_t timestamp_delta = 0;
  // With LogAppendTime, readers ignore the delta.
  if ((header_.flags & BatchHeader::kLogAppendTime) == 0)
    STROM_CHECK(!__builtin_sub_overflow(record.timestamp, header_.base_timestamp, &timestamp_delta));
  count(record);
  append_number(bytes_, 1 + number_size(timestamp_delta) + number_size(last_delta_) +
                            nullable_size(record.key) + nullable_size(record.value) +
                            number_size(record.header_count) + std::ssize(record.headers));
  bytes_.push_back(0);  // unused attributes
  append_number(bytes_, timestamp_delta);
  append_number(bytes_, last_delta_);
  append_nullable(bytes_, record.key);
  append_nullable(bytes_, record.value);
  append_number(bytes_, record.header_count);
  append(bytes_, record.headers);
}

void BatchBuilder::add_encoded(const Record& record) {
  STROM_CHECK(!record.encoded.empty(), "the record at offset {} was not read from a batch", record.offset);
  count(record);
  append(bytes_, record.encoded);
}

Buffer BatchBuilder::finish() && {
  if (header_.record_count == 0) header_.compression = Compression::kNone;
  if (header_.compression != Compression::kNone) {
    Buffer compressed(kBatchHeaderBytes);
    compress(header_.compression, ByteView(bytes_).subspan(kBatchHeaderBytes), compressed);
    bytes_ = std::move(compressed);
  }
  write_batch_header(bytes_, header_);
  return std::move(bytes_);
}

}  // namespace strom::kafka
