// Replay: the rows that a primary-key bucket had at one changelog offset, from a base and the changes around
// it. Any thread except the connection's loop.
//
//   changelog   ──── from ──── apply ────► cut ◄──── undo ──── to ────
//
// The base may be at any offset from `from` to `to`, because a key that changed in between takes its row from
// the changelog.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "scan/history/wide_scan.h"

namespace strom::scan {

struct Replay {
  tier::SourceBucket bucket;
  int64_t time_ms = 0;  // the time that `cut` stands for
  model::Offset from;
  model::Offset cut;
  model::Offset to;
  // The base is the KV store, whose offset replaces `to`, or else these splits, or nothing.
  bool from_state = false;
  std::vector<columnar::Split> splits = {};
  // Rows whose TTL column is before this time have expired.
  std::optional<int64_t> expired_before_ms = std::nullopt;
};

// Returns a scan that has the columns which a replay needs.
Result<std::shared_ptr<const WideScan>> make_replay_scan(const ScanParts& parts);
// If the changed keys exceed Source::merge_bytes, the part makes one pass for each share of them.
Part replay_part(std::shared_ptr<const WideScan> scan, Replay replay);

}  // namespace strom::scan
