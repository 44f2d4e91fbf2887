// The record time index of a topic's segment: the highest record timestamp in each span of about 256 KiB.
// Record timestamps come from producers, in any order, so a search skips the spans that are too old. The
// index may have gaps, which are scanned when they are first needed. Pure; any thread. Format:
// docs/formats/index.md.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "format/log_batch.h"

namespace strom::log {

inline constexpr uint32_t kTimeSpanBytes = 256 << 10;
// An append writes the spans that cover this much, so a crash leaves no larger gap.
inline constexpr uint32_t kUnindexedBytes = 2 * kTimeSpanBytes;
// Fewer bytes than this are cheaper to scan than to index.
inline constexpr uint32_t kMinIndexedBytes = 16 << 10;
// record_time() needs this much of a batch.
inline constexpr size_t kRecordTimeHeaderBytes = format::kMinLogBatchHeaderSize + 27;

// Consecutive batches of one segment.
struct TimeSpan {
  model::Offset begin;
  model::Offset end;
  uint32_t begin_position = 0;
  uint32_t end_position = 0;
  model::Timestamp max_time = model::kNoTimestamp;  // no record of the span is later
  // These identify its last batch. A span whose batches were truncated since does not match the segment.
  uint32_t last_position = 0;
  uint32_t fingerprint = 0;
  // The segment was not truncated between this span and the one before it in the file.
  bool continues = false;

  uint32_t bytes() const { return end_position - begin_position; }
  friend bool operator==(const TimeSpan&, const TimeSpan&) = default;
};

// Returns the highest record timestamp of a stored Kafka batch, and nothing for any other batch. `bytes` are
// the batch or its beginning.
std::optional<model::Timestamp> record_time(const format::LogBatchHeader& batch, ByteView bytes);
uint32_t batch_fingerprint(const format::LogBatchHeader& batch);
model::Timestamp max_record_time(std::span<const TimeSpan> spans);

// `base` is the segment's first offset.
Buffer encode_time_spans(std::span<const TimeSpan> spans, model::Offset base);
// Returns the intact entries of an index file, in the file's order.
std::vector<TimeSpan> decode_time_spans(ByteView file, model::Offset base);
inline constexpr size_t kTimeSpanEntryBytes = 40;

// Divides batches into spans.
class TimeSpanBuilder {
 public:
  // Takes each batch in order. `position` and the batch's end fit 31 bits.
  void add(const format::LogBatchHeader& batch, model::Timestamp max_time, uint64_t position);

  // The spans that have not been taken. The last one may still grow.
  const std::vector<TimeSpan>& spans() const { return spans_; }
  uint32_t bytes() const {
    return spans_.empty() ? 0 : spans_.back().end_position - spans_[0].begin_position;
  }
  std::vector<TimeSpan> take();

 private:
  std::vector<TimeSpan> spans_;
  bool has_begun_ = false;
};

}  // namespace strom::log
