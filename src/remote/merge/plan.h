// Decides which small remote segments are merged. Pure; any thread. The rules are in
// docs/formats/remote-log.md. Fluss has no counterpart.
#pragma once

#include <span>
#include <vector>

#include "model/remote_log.h"
#include "model/table_options.h"

namespace strom::remote {

struct MergePolicy {
  uint64_t max_bytes = 0;  // This is the largest size of a merged segment; 0 disables merging.
  Millis lifetime{0};      // Rows may expire at this age; 0 is unlimited.
  Millis min_age{0};       // Younger segments are not merged.

  // Returns the policy that keeps the table's retention and compaction on time.
  static MergePolicy of(const model::TableOptions& options, uint64_t max_bytes);
};

// Returns whether a merge of at most `max_bytes` may replace the segment, now or later.
bool is_mergeable(const model::RemoteSegment& segment, uint64_t max_bytes);

// Adjacent segments of a manifest.
using SegmentRun = std::span<const model::RemoteSegment>;
uint64_t bytes_of(SegmentRun segments);

// Returns disjoint runs of `segments` that are each to become one segment, oldest first. Together they have
// fewer than 512 segments and less than twice `max_bytes`; the next plan continues with the rest.
std::vector<SegmentRun> plan_merges(SegmentRun segments, const MergePolicy& policy, model::Timestamp now);

}  // namespace strom::remote
