// IndexBuilder: builds the indexes of a segment that is written in memory. Pure; any thread.
// Format: docs/formats/index.md.
#pragma once

#include "base/bytes.h"
#include "format/log_batch.h"
#include "log/record_times.h"

namespace strom::remote {

class IndexBuilder {
 public:
  // Takes each batch in order. Its offsets relative to the segment's `start`, and its position, fit 31 bits.
  void add(const format::LogBatchHeader& header, ByteView batch, model::Offset start, size_t position);

  Buffer take_offset_index() { return std::move(offsets_); }
  Buffer take_time_index() { return std::move(times_); }
  // Empty unless the batches are a topic's.
  const std::vector<log::TimeSpan>& time_spans() const { return spans_.spans(); }
  std::optional<model::Timestamp> max_record_time() const {
    return time_spans().empty() ? std::nullopt : std::optional(log::max_record_time(time_spans()));
  }

 private:
  log::TimeSpanBuilder spans_;
  Buffer offsets_;
  Buffer times_;
  size_t indexed_position_ = 0;
  model::Timestamp newest_ = model::kNoTimestamp;
};

}  // namespace strom::remote
