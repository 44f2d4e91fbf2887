#include "log/record_times.h"

#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "base/endian.h"
#include "model/topic.h"

namespace strom::log {
namespace {

// The body of a Kafka batch begins with its magic, and has the highest timestamp at this position.
constexpr uint8_t kKafkaBodyMagic = 2;
constexpr size_t kKafkaMaxTimeAt = kRecordTimeHeaderBytes - sizeof(int64_t);

// An entry is the timestamp, seven 32-bit fields, and the CRC of all these.
constexpr size_t kSpanFieldsAt = sizeof(int64_t);
constexpr size_t kSpanCrcAt = kTimeSpanEntryBytes - sizeof(uint32_t);

std::optional<TimeSpan> decode_time_span(const uint8_t* entry, model::Offset base) {
  if (crc32c({entry, kSpanCrcAt}) != load_le<uint32_t>(entry + kSpanCrcAt)) return std::nullopt;
  const auto field = [entry](size_t i) { return load_le<uint32_t>(entry + kSpanFieldsAt + i * 4); };
  const TimeSpan span{.begin = base + int64_t{field(0)},
                      .end = base + int64_t{field(1)},
                      .begin_position = field(2),
                      .end_position = field(3),
                      .max_time = model::Timestamp(load_le<int64_t>(entry)),
                      .last_position = field(4),
                      .fingerprint = field(5),
                      .continues = (field(6) & 1) != 0};
  const bool is_valid = span.begin < span.end && span.begin_position <= span.last_position &&
                        span.last_position < span.end_position && span.end_position <= INT32_MAX;
  return is_valid ? std::optional(span) : std::nullopt;
}

}  // namespace

std::optional<model::Timestamp> record_time(const format::LogBatchHeader& batch, ByteView bytes) {
  if (batch.schema != model::kKafkaSchema || std::min(bytes.size(), batch.size) < kRecordTimeHeaderBytes ||
      bytes[format::kMinLogBatchHeaderSize] != kKafkaBodyMagic) {
    return std::nullopt;
  }
  return std::max(model::Timestamp(load_be<int64_t>(bytes.data() + kKafkaMaxTimeAt)), model::kNoTimestamp);
}

uint32_t batch_fingerprint(const format::LogBatchHeader& batch) {
  return batch.crc ^ static_cast<uint32_t>(batch.commit_timestamp.value);
}

model::Timestamp max_record_time(std::span<const TimeSpan> spans) {
  model::Timestamp highest = model::kNoTimestamp;
  for (const TimeSpan& span : spans) highest = std::max(highest, span.max_time);
  return highest;
}

Buffer encode_time_spans(std::span<const TimeSpan> spans, model::Offset base) {
  Buffer file(spans.size() * kTimeSpanEntryBytes);
  uint8_t* entry = file.data();
  for (const TimeSpan& span : spans) {
    store_le(entry, span.max_time.value);
    uint8_t* at = entry + kSpanFieldsAt;
    for (const uint32_t field :
         {static_cast<uint32_t>(span.begin - base), static_cast<uint32_t>(span.end - base),
          span.begin_position, span.end_position, span.last_position, span.fingerprint,
          span.continues ? 1U : 0U}) {
      store_le(at, field);
      at += sizeof field;
    }
    store_le(at, crc32c({entry, kSpanCrcAt}));
    entry += kTimeSpanEntryBytes;
  }
  return file;
}

std::vector<TimeSpan> decode_time_spans(ByteView file, model::Offset base) {
  std::vector<TimeSpan> spans;
  for (size_t at = 0; at + kTimeSpanEntryBytes <= file.size(); at += kTimeSpanEntryBytes) {
    std::optional<TimeSpan> span = decode_time_span(file.data() + at, base);
    if (!span) continue;
    span->continues = span->continues && !spans.empty() && spans.back().end == span->begin &&
                      spans.back().end_position == span->begin_position;
    spans.push_back(*span);
  }
  return spans;
}

void TimeSpanBuilder::add(const format::LogBatchHeader& batch, model::Timestamp max_time, uint64_t position) {
  const auto begin = static_cast<uint32_t>(position);
  // A large batch gets a span of its own, so that a search for it reads nothing else.
  if (spans_.empty() || spans_.back().bytes() + batch.size > kTimeSpanBytes) {
    spans_.push_back(
        {.begin = batch.base_offset, .begin_position = begin, .continues = std::exchange(has_begun_, true)});
  }
  TimeSpan& span = spans_.back();
  span.end = batch.next_offset();
  span.end_position = begin + static_cast<uint32_t>(batch.size);
  span.max_time = std::max(span.max_time, max_time);
  span.last_position = begin;
  span.fingerprint = batch_fingerprint(batch);
}

std::vector<TimeSpan> TimeSpanBuilder::take() { return std::exchange(spans_, {}); }

}  // namespace strom::log
