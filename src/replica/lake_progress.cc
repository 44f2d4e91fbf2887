#include "replica/lake_progress.h"

#include <algorithm>

namespace strom::replica {

using model::Offset;
using model::Timestamp;

void LakeProgress::advance(Offset end, Timestamp time, std::optional<Millis> release_after) {
  constexpr int64_t kStepsPerDelay = 16;
  if (!steps_.empty()) {
    if (end <= steps_.back().end) return;
    time = std::max(time, steps_.back().time);
  }
  // Merging advances delays the release of the earlier ones, and never hastens it.
  if (!steps_.empty() &&
      (!release_after || time - steps_.back().began < release_after->count() / kStepsPerDelay)) {
    steps_.back().end = end;
    steps_.back().time = time;
    return;
  }
  steps_.push_back({end, time, time});
  while (release_after && steps_.size() > 1 && time - steps_[1].time >= release_after->count())
    steps_.erase(steps_.begin());
}

std::optional<Offset> LakeProgress::end() const {
  return steps_.empty() ? std::nullopt : std::optional(steps_.back().end);
}

Offset LakeProgress::released(Timestamp now, Millis delay) const {
  Offset released(0);
  for (const Step& step : steps_) {
    if (now - step.time >= delay.count()) released = step.end;
  }
  return released;
}

}  // namespace strom::replica
