#include "remote/merge/plan.h"

#include <algorithm>

namespace strom::remote {

using model::RemoteSegment;
using model::Timestamp;

namespace {

// A segment is small if this many of it fit into a merged one.
constexpr uint64_t kSmallSegmentsPerMerge = 8;
// A merged segment holds at most this fraction of what retention keeps, by time and by size.
constexpr int64_t kRetentionSteps = 8;
constexpr Millis kFirstMergeWindow = std::chrono::hours(6);
// Each rewrite of a row multiplies the size of its segment, or the length of its window, by this.
constexpr int64_t kMergeGrowth = 4;
constexpr size_t kMergeFanIn = 16;
constexpr size_t kClosedWindowFanIn = 3;
constexpr size_t kMaxMergeSources = 256;

// Only segments whose newest rows fall into the same window are merged, which bounds the delay of expiry.
struct MergeWindow {
  int64_t start_ms;
  int64_t length_ms;

  static MergeWindow around(Timestamp time, int64_t length_ms) {
    return {time.value - time.value % length_ms, length_ms};
  }
  // The result is negative until the window ends.
  int64_t age_ms(Timestamp now) const { return std::max<int64_t>(now.value - start_ms, 0) - length_ms; }
  friend bool operator==(const MergeWindow&, const MergeWindow&) = default;
};

// Windows grow with their age, so their number is logarithmic, and a TTL that is set later still works.
MergeWindow merge_window_of(Timestamp time, const MergePolicy& policy, Timestamp now) {
  const int64_t lifetime = policy.lifetime.count() > 0 ? policy.lifetime.count() : INT64_MAX;
  const int64_t longest = std::max<int64_t>(lifetime / kRetentionSteps, 1);
  MergeWindow window = MergeWindow::around(time, std::min<int64_t>(kFirstMergeWindow.count(), longest));
  while (true) {
    const MergeWindow wider = MergeWindow::around(time, window.length_ms * kMergeGrowth);
    // Rows that outlive their lifetime wait for a lake or a pipeline, not for the clock.
    const bool delays_expiry = wider.length_ms > longest && wider.age_ms(now) < lifetime;
    if (delays_expiry || wider.age_ms(now) < 2 * wider.length_ms) return window;
    window = wider;
  }
}

bool is_merge_source(const RemoteSegment& segment, const MergePolicy& policy, Timestamp now) {
  return is_mergeable(segment, policy.max_bytes) && segment.max_timestamp >= Timestamp(0) &&
         (policy.min_age.count() == 0 || now - segment.max_timestamp >= policy.min_age.count());
}

// Returns how many of the leading segments are worth merging, which may be none.
size_t leading_merge(SegmentRun segments, const MergePolicy& policy, Timestamp now) {
  const RemoteSegment& first = segments.front();
  if (!is_merge_source(first, policy, now)) return 0;
  const MergeWindow window = merge_window_of(first.max_timestamp, policy, now);
  uint64_t bytes = first.bytes;
  uint64_t largest = first.bytes;
  size_t balanced = 0;
  size_t count = 1;
  while (count < segments.size()) {
    const RemoteSegment& next = segments[count];
    // An index entry has 31 bits for an offset.
    if (!is_merge_source(next, policy, now) || next.logical_start != segments[count - 1].logical_end ||
        next.end - first.start > INT32_MAX ||
        MergeWindow::around(next.max_timestamp, window.length_ms) != window) {
      break;
    }
    if (bytes + next.bytes > policy.max_bytes) return count;
    if (count == kMaxMergeSources) return balanced;
    bytes += next.bytes;
    largest = std::max(largest, next.bytes);
    ++count;
    if (count >= kMergeFanIn && largest * kMergeGrowth <= bytes) balanced = count;
  }
  const bool is_closed = window.age_ms(now) >= policy.min_age.count();
  return is_closed && count >= kClosedWindowFanIn ? count : balanced;
}

}  // namespace

MergePolicy MergePolicy::of(const model::TableOptions& options, uint64_t max_bytes) {
  const model::TopicOptions& topic = options.topic;
  MergePolicy policy{.max_bytes = max_bytes,
                     .lifetime = topic.deletes ? options.log_ttl : Millis(0),
                     .min_age = topic.compacts ? topic.min_compaction_lag : Millis(0)};
  if (topic.segment_bytes)
    policy.max_bytes = std::min(max_bytes, static_cast<uint64_t>(*topic.segment_bytes));
  if (topic.deletes && topic.retention_bytes >= 0)
    policy.max_bytes =
        std::min(policy.max_bytes, static_cast<uint64_t>(topic.retention_bytes / kRetentionSteps));
  if (options.lake_enabled && options.lake_release_log_after) {
    const Millis kept = std::max(*options.lake_release_log_after, options.lake_freshness);
    policy.lifetime = policy.lifetime.count() > 0 ? std::min(policy.lifetime, kept) : kept;
  }
  return policy;
}

bool is_mergeable(const RemoteSegment& segment, uint64_t max_bytes) {
  return !segment.compacted && segment.bytes < max_bytes / kSmallSegmentsPerMerge;
}

uint64_t bytes_of(SegmentRun segments) {
  uint64_t bytes = 0;
  for (const RemoteSegment& segment : segments) bytes += segment.bytes;
  return bytes;
}

std::vector<SegmentRun> plan_merges(SegmentRun segments, const MergePolicy& policy, Timestamp now) {
  std::vector<SegmentRun> runs;
  size_t sources = 0;
  uint64_t bytes = 0;
  for (size_t at = 0; at < segments.size() && sources < kMaxMergeSources && bytes < policy.max_bytes;) {
    const size_t count = leading_merge(segments.subspan(at), policy, now);
    if (count > 0) {
      runs.push_back(segments.subspan(at, count));
      sources += count;
      bytes += bytes_of(runs.back());
    }
    at += std::max<size_t>(count, 1);
  }
  return runs;
}

}  // namespace strom::remote
