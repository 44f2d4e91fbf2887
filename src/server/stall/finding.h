// Finding: for how long one kind of work has been making progress, or has not. Pure.
// Rationale: docs/decisions/0085-stalled-servers.md.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "async/event_loop.h"
#include "rpc/proto/status.pb.h"

namespace strom::server {

// The periods that follow from strom.stall.timeout. They shrink with a short timeout, so that every server
// reports a shared fault before the first one's finding is old enough for a verdict.
struct StallTiming {
  async::Duration timeout{0};

  async::Duration interval() const { return bounded(timeout / 5); }
  // Work that waits longer is reported as failing.
  async::Duration overdue() const { return bounded(timeout / 4); }
  // Work that succeeds sooner was only slow, and does not interrupt a passing period.
  async::Duration tolerance() const { return timeout / 2; }

 private:
  static async::Duration bounded(async::Duration period) {
    return std::clamp<async::Duration>(period, std::chrono::milliseconds(50), std::chrono::seconds(1));
  }
};

class Finding {
 public:
  // `timing` outlives it, and may change.
  explicit Finding(const StallTiming& timing) : timing_(&timing) {}

  // Work begins or goes on waiting. Only a success ends the wait.
  void wait(async::Instant now) { waiting_since_ = waiting_since_.value_or(now); }
  void succeed(async::Instant now);
  // Replaces both calls for work that is sampled. A change of `waiting_since` implies a success.
  void observe(std::optional<async::Instant> waiting_since, async::Instant now);

  // Has neither duration before the first result.
  proto::PbProbe report(async::Instant now, const std::string& detail) const;

 private:
  const StallTiming* timing_;
  std::optional<async::Instant> waiting_since_;
  std::optional<async::Instant> passing_since_;
};

// Returns the result of needing both: the longer failure, else no result, else the shorter passing period.
proto::PbProbe worse_of(const proto::PbProbe& first, const proto::PbProbe& second);
// Returns what has been true of more than half of the probes, and for how long.
proto::PbProbe majority_of(const std::vector<proto::PbProbe>& probes);

}  // namespace strom::server
