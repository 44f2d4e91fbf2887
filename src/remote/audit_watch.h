// AuditWatch: decides when the remote logs of a shard must be visited for audits and scrubs, so that quiet
// ones are not visited at each tick. Pure; any thread. Design: decision 94.
#pragma once

#include <optional>

#include "model/table_bucket.h"

namespace strom::remote {

// A span of wall-clock time. The buckets whose moment is in it start their scrub.
struct ScrubWindow {
  bool contains(const model::TableBucket& bucket) const;

  int64_t from_ms = 0;
  int64_t to_ms = 0;
  int64_t interval_ms = 0;  // 0 without scrubs
};

class AuditWatch {
 public:
  // Counters that change whenever a log may have got work.
  struct Signals {
    uint64_t requests = 0;
    uint64_t roles = 0;
    friend bool operator==(const Signals&, const Signals&) = default;
  };

  AuditWatch(model::Timestamp now, int64_t scrub_interval_ms)
      : interval_ms_(scrub_interval_ms), ticked_ms_(now.value), covered_ms_(now.value) {}

  // Returns a window if the logs must be visited at this tick. A scrub starts early by at most a minute, or a
  // hundredth of its interval.
  std::optional<ScrubWindow> tick(model::Timestamp now, Signals signals);
  // The visit has found work, so the next tick visits again.
  void note_work() { has_work_ = true; }

 private:
  int64_t interval_ms_;
  int64_t ticked_ms_;
  int64_t covered_ms_;  // the end of the last window
  Signals seen_;
  bool has_work_ = true;
};

}  // namespace strom::remote
