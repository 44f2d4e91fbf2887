#include "kafka/record_batch.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/endian.h"

namespace strom::kafka {
namespace {

// Positions in the prefix.
constexpr size_t kLengthAt = 8;
constexpr size_t kLeaderEpochAt = 12;
// Positions in the body.
constexpr size_t kCrcAt = 1;
constexpr size_t kAttributesAt = 5;  // the CRC covers everything from here
constexpr size_t kLastOffsetDeltaAt = 7;
constexpr size_t kBaseTimestampAt = 11;
constexpr size_t kMaxTimestampAt = 19;
constexpr size_t kProducerIdAt = 27;
constexpr size_t kProducerEpochAt = 35;
constexpr size_t kBaseSequenceAt = 37;
constexpr size_t kRecordCountAt = 41;

constexpr uint8_t kBatchMagic = 2;
constexpr uint16_t kCompressionBits = 7;

// Reads the fields of a record. After a read past the end, ok() is false and all reads return nothing.
class FieldCursor {
 public:
  explicit FieldCursor(ByteView bytes) : at_(bytes.data()), end_(bytes.data() + bytes.size()) {}
  bool ok() const { return ok_; }
  ByteView rest() const { return {at_, end_}; }

  // Reads a zigzag varint.
  int64_t number(int max_bytes = 5) {
    uint64_t value = 0;
    for (int i = 0; i < max_bytes && at_ != end_; ++i) {
      value |= uint64_t{*at_ & 0x7fU} << (7 * i);
      if (*at_++ < 0x80) return static_cast<int64_t>((value >> 1) ^ (0 - (value & 1)));
    }
    fail();
    return -1;
  }
  ByteView take(int64_t size) {
    if (size < 0 || size > end_ - at_) return fail();
    at_ += size;
    return {at_ - size, at_};
  }
  std::optional<ByteView> nullable_bytes() {
    const int64_t size = number();
    return size == -1 ? std::nullopt : std::optional(take(size));
  }

 private:
  ByteView fail() {
    ok_ = false;
    at_ = end_;
    return {};
  }

  const uint8_t* at_;
  const uint8_t* end_;
  bool ok_ = true;
};

// What take_short() returns for a longer number. As a size it is odd, so negative, and fits no batch.
constexpr uint32_t kLongNumber = UINT32_MAX;
constexpr int64_t kShortNumberLimit = 1 << 20;
// A plain record is checked without bounds if this many bytes follow each place where numbers begin.
constexpr ptrdiff_t kPlainHeadBytes = 16;
// Each record's place depends on the one before, so a walk would wait for memory at every step.
constexpr ptrdiff_t kPrefetchedRecords = 8;

// Reads a varint of up to three bytes, which must be readable, and leaves it in zigzag encoding.
inline uint32_t take_short(const uint8_t*& at) {
  uint32_t value = *at++;
  if (value < 0x80) return value;
  value += (uint32_t{*at} << 7) - 0x80;
  if (*at++ < 0x80) return value;
  value += (uint32_t{*at} << 14) - (0x80 << 7);
  return *at++ < 0x80 ? value : kLongNumber;
}

// Whether a number in zigzag encoding is a size or -1, which stands for null. Half of it is then the size.
inline bool is_nullable_size(uint32_t zigzag) { return zigzag == 1 || zigzag % 2 == 0; }

Error truncated_batch(size_t size) {
  return error(Code::kCorruptMessage, "a record batch of {} bytes is truncated", size);
}

}  // namespace

Result<RecordBatch> RecordBatch::parse(ByteView bytes) {
  if (bytes.size() <= kBatchPrefixBytes) return truncated_batch(bytes.size());
  const int64_t size = int64_t{load_be<int32_t>(bytes.data() + kLengthAt)} + int64_t{kLeaderEpochAt};
  if (size <= int64_t{kBatchPrefixBytes} || size > static_cast<int64_t>(bytes.size()))
    return truncated_batch(bytes.size());
  return parse_body(bytes.first(static_cast<size_t>(size)).subspan(kBatchPrefixBytes),
                    model::Offset(load_be<int64_t>(bytes.data())));
}

Result<RecordBatch> RecordBatch::parse_body(ByteView body, model::Offset base_offset) {
  if (!body.empty() && body[0] != kBatchMagic) {
    return error(Code::kInvalidRecord,
                 "message format {} is not supported; expected format 2, of Kafka 0.11 and later", body[0]);
  }
  if (body.size() < kBatchHeaderBytes - kBatchPrefixBytes) return truncated_batch(body.size());
  const uint8_t* at = body.data();
  const auto attributes = load_be<uint16_t>(at + kAttributesAt);
  const BatchHeader header{.base_offset = base_offset,
                           .compression = static_cast<Compression>(attributes & kCompressionBits),
                           .flags = static_cast<uint16_t>(attributes & ~kCompressionBits),
                           .last_offset_delta = load_be<int32_t>(at + kLastOffsetDeltaAt),
                           .base_timestamp = load_be<int64_t>(at + kBaseTimestampAt),
                           .max_timestamp = load_be<int64_t>(at + kMaxTimestampAt),
                           .producer_id = load_be<int64_t>(at + kProducerIdAt),
                           .producer_epoch = load_be<int16_t>(at + kProducerEpochAt),
                           .base_sequence = load_be<int32_t>(at + kBaseSequenceAt),
                           .record_count = load_be<int32_t>(at + kRecordCountAt)};
  if (header.compression > Compression::kZstd) {
    return error(Code::kInvalidRecord, "a record batch has compression type {}; expected 0 to 4",
                 attributes & kCompressionBits);
  }
  if (header.last_offset_delta < 0 || header.record_count < 0 ||
      header.record_count - 1 > header.last_offset_delta ||
      base_offset.value > INT64_MAX - 1 - header.last_offset_delta) {
    return error(Code::kInvalidRecord, "a batch at offset {} has {} records and a last offset delta of {}",
                 base_offset, header.record_count, header.last_offset_delta);
  }
  return RecordBatch{header, body};
}

Status RecordBatch::check_crc() const {
  const auto sent = load_be<uint32_t>(body.data() + kCrcAt);
  const uint32_t computed = crc32c(body.subspan(kAttributesAt));
  if (sent == computed) return {};
  return error(Code::kCorruptMessage, "corrupt record batch: its CRC is {:08x}, but its bytes give {:08x}",
               sent, computed);
}

uint32_t RecordBatch::body_crc() const {
  return joined_crc32c(crc32c(body.first(kAttributesAt)), load_be<uint32_t>(body.data() + kCrcAt),
                       body.size() - kAttributesAt);
}

void write_batch_prefix(uint8_t* to, model::Offset base_offset, size_t body_bytes, model::LeaderEpoch epoch) {
  store_be(to, base_offset.value);
  store_be(to + kLengthAt, static_cast<int32_t>(body_bytes + kBatchPrefixBytes - kLeaderEpochAt));
  store_be(to + kLeaderEpochAt, epoch.value);
}

void write_batch_header(MutableBytes batch, const BatchHeader& header) {
  STROM_CHECK(batch.size() >= kBatchHeaderBytes && batch.size() <= INT32_MAX);
  const MutableBytes body = batch.subspan(kBatchPrefixBytes);
  write_batch_prefix(batch.data(), header.base_offset, body.size());
  uint8_t* at = body.data();
  at[0] = kBatchMagic;
  store_be(at + kAttributesAt,
           static_cast<uint16_t>(header.flags | static_cast<uint16_t>(header.compression)));
  store_be(at + kLastOffsetDeltaAt, header.last_offset_delta);
  store_be(at + kBaseTimestampAt, header.base_timestamp);
  store_be(at + kMaxTimestampAt, header.max_timestamp);
  store_be(at + kProducerIdAt, header.producer_id);
  store_be(at + kProducerEpochAt, header.producer_epoch);
  store_be(at + kBaseSequenceAt, header.base_sequence);
  store_be(at + kRecordCountAt, header.record_count);
  store_be(at + kCrcAt, crc32c(body.subspan(kAttributesAt)));
}

RecordHeader take_header(ByteView& headers) {
  FieldCursor cursor(headers);
  const RecordHeader header{as_text(cursor.take(cursor.number())), cursor.nullable_bytes()};
  STROM_CHECK(cursor.ok(), "the headers of a record were not validated");
  headers = cursor.rest();
  return header;
}

Result<RecordReader> RecordReader::open(const RecordBatch& batch, RawBuffer& storage, size_t max_bytes) {
  if (batch.header.record_count == 0) return RecordReader(batch.header, {});
  return RecordReader(batch.header,
                      STROM_TRY(decompress(batch.header.compression, batch.records(), max_bytes, storage)));
}

bool RecordReader::fail(const char* reason) {
  failure_ = reason;
  return false;
}

Status RecordReader::status() const {
  if (failure_ == nullptr) return {};
  return error(Code::kInvalidRecord, "invalid record at index {} in a batch of {}: {}", count_,
               header_.record_count, failure_);
}

int64_t RecordReader::skip_plain(bool needs_key) {
  const int64_t base = header_.base_timestamp;
  if (failure_ != nullptr || base < INT64_MIN + kShortNumberLimit || base > INT64_MAX - kShortNumberLimit)
    return INT64_MIN;
  const uint8_t* start = rest_.data();
  const uint8_t* const end = start + rest_.size();
  int64_t last_delta = last_delta_;
  int64_t max_time_delta = INT64_MIN;
  int32_t count = count_;
  for (; count < header_.record_count && end - start >= kPlainHeadBytes; ++count) {
    const uint8_t* at = start;
    const uint32_t length = take_short(at);
    if (length % 2 != 0 || length / 2 > end - at - kPlainHeadBytes) break;
    const uint8_t* const next = at + length / 2;
    __builtin_prefetch(next + std::min((next - start) * kPrefetchedRecords, end - next));
    if (next[-1] != 0) break;  // the number of headers
    ++at;                      // unused attributes
    const uint32_t time = take_short(at);
    const uint32_t offset = take_short(at);
    const uint32_t key = take_short(at);
    if (time == kLongNumber || offset % 2 != 0 || !is_nullable_size(key) || (needs_key && key == 1)) break;
    if (offset / 2 <= last_delta || int64_t{offset / 2} > header_.last_offset_delta || key / 2 > next - at)
      break;
    at += key / 2;
    const uint32_t value = take_short(at);
    if (!is_nullable_size(value) || int64_t{value / 2} + 1 != next - at) break;
    max_time_delta = std::max(max_time_delta, int64_t{time / 2} ^ -int64_t{time % 2});
    last_delta = offset / 2;
    start = next;
  }
  if (count == count_) return INT64_MIN;
  rest_ = {start, end};
  last_delta_ = last_delta;
  count_ = count;
  return base + max_time_delta;
}

bool RecordReader::next(Record& record) {
  if (failure_ != nullptr) return false;
  if (count_ == header_.record_count) return !rest_.empty() && fail("bytes follow the last record");
  FieldCursor outer(rest_);
  FieldCursor fields(outer.take(outer.number()));
  (void)fields.take(1);  // unused attributes
  const int64_t timestamp_delta = fields.number(10);
  const int64_t offset_delta = fields.number();
  record.key = fields.nullable_bytes();
  record.value = fields.nullable_bytes();
  const int64_t headers = fields.number();
  if (headers > kMaxRecordHeaders) return fail("it has more than 65536 headers");
  record.headers = fields.rest();
  for (int64_t i = 0; i < headers && fields.ok(); ++i) {
    (void)fields.take(fields.number());
    (void)fields.nullable_bytes();
  }
  if (!fields.ok() || headers < 0 || !fields.rest().empty())
    return fail("its fields do not match its length");
  if (offset_delta <= last_delta_ || offset_delta > header_.last_offset_delta)
    return fail("its offset is out of order");
  if (__builtin_add_overflow(header_.base_timestamp, timestamp_delta, &record.timestamp))
    return fail("its timestamp overflows");
  if ((header_.flags & BatchHeader::kLogAppendTime) != 0) record.timestamp = header_.max_timestamp;
  record.offset = header_.base_offset + offset_delta;
  record.header_count = static_cast<int32_t>(headers);
  record.encoded = rest_.first(rest_.size() - outer.rest().size());
  rest_ = outer.rest();
  last_delta_ = offset_delta;
  ++count_;
  return true;
}

}  // namespace strom::kafka
