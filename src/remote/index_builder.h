// IndexBuilder: builds the offset and time indexes of a segment that is written in memory. Pure; any thread.
// Format: docs/formats/index.md.
#pragma once

#include "base/bytes.h"
#include "format/log_batch.h"

namespace strom::remote {

class IndexBuilder {
 public:
  // Takes each batch in order. Its offsets relative to the segment's `start`, and its position, fit 31 bits.
  void add(const format::LogBatchHeader& header, model::Offset start, size_t position);

  Buffer take_offset_index() { return std::move(offsets_); }
  Buffer take_time_index() { return std::move(times_); }

 private:
  Buffer offsets_;
  Buffer times_;
  size_t indexed_position_ = 0;
  model::Timestamp newest_ = model::kNoTimestamp;
};

}  // namespace strom::remote
