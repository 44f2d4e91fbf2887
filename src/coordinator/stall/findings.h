// The coordinator's poll of a tablet server, and its answer. Plain values that mirror PbStallPoll and
// PbFindings in rpc/proto/status.proto. Upstream has no counterpart.
#pragma once

#include <optional>

#include "async/event_loop.h"
#include "coordinator/stall/verdict.h"

namespace strom::coordinator {

struct StallPoll {
  async::Duration timeout{0};
  bool probe_store = false;
  std::set<model::ServerId> probe_peers = {};
  std::set<StallCause> verdict = {};
};

// At most one duration is set. With neither, the probe has no result.
struct ProbeResult {
  std::optional<async::Duration> failing = std::nullopt;
  std::optional<async::Duration> passing = std::nullopt;
  std::string detail = {};
};

struct Findings {
  ProbeResult disk = {};
  ProbeResult space = {};
  ProbeResult wal = {};
  ProbeResult store = {};
  std::map<model::ServerId, ProbeResult> peers = {};
};

}  // namespace strom::coordinator
