// LakeProgress: how much of a bucket's log the lake has, and since when. Pure. It is kept in memory only:
// until the offset is known, retention keeps everything. Upstream counterpart: the lake fields of LogTablet.
#pragma once

#include <optional>
#include <vector>

#include "base/clock.h"
#include "model/ids.h"

namespace strom::replica {

// How far the lake is behind a bucket.
struct LakeLag {
  model::Offset lake_end;  // the first offset that the lake lacks
  model::Offset high_watermark;
  Millis age{0};  // of the row at lake_end; 0 without lag

  int64_t rows() const { return high_watermark - lake_end; }
};

class LakeProgress {
 public:
  // The lake has had the rows before `end` since `time`. Lower offsets are ignored. `release_after` is the
  // table's option; it bounds the history that is kept.
  void advance(model::Offset end, model::Timestamp time, std::optional<Millis> release_after);
  // Nothing before the first advance().
  std::optional<model::Offset> end() const;
  // The rows before this offset have been in the lake for at least `delay`.
  model::Offset released(model::Timestamp now, Millis delay) const;
  size_t history_size() const { return steps_.size(); }

 private:
  struct Step {
    model::Offset end;
    model::Timestamp time;   // of the last advance that was merged into it
    model::Timestamp began;  // of the first
  };
  std::vector<Step> steps_;  // oldest first
};

}  // namespace strom::replica
