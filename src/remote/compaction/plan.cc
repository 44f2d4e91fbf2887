#include "remote/compaction/plan.h"

namespace strom::remote {

using model::Offset;
using model::RemoteSegment;
using model::Timestamp;

namespace {

// A round may have taken the first part of the file.
double logical_bytes(const RemoteSegment& segment) {
  return static_cast<double>(segment.bytes) *
         static_cast<double>(segment.logical_end - segment.logical_start) /
         static_cast<double>(segment.end - segment.start);
}

bool may_compact(const RemoteSegment& segment, const model::TopicOptions& topic, const Retention& retention) {
  if (segment.compacted) return true;
  const int64_t min_lag = topic.min_compaction_lag.count();
  return segment.logical_end <= retention.lake_end &&
         (min_lag == 0 || retention.now - segment.max_timestamp >= min_lag);
}

}  // namespace

bool is_clean(const RemoteSegment& segment) { return segment.compacted_records().has_value(); }

bool is_tombstone_expired(Timestamp entered, const model::TopicOptions& topic, Timestamp now) {
  return entered != model::kNoTimestamp && now - entered >= topic.delete_retention.count();
}

uint64_t dirty_bytes(const model::RemoteLogManifest& manifest) {
  double bytes = 0;
  for (const RemoteSegment& segment : manifest.segments)
    bytes += is_clean(segment) ? 0 : logical_bytes(segment);
  return static_cast<uint64_t>(bytes);
}

std::optional<CompactionPlan> plan_compaction(const model::RemoteLogManifest& manifest, Offset local_start,
                                              const model::TopicOptions& topic, const Retention& retention) {
  if (!topic.compacts || manifest.segments.empty()) return std::nullopt;
  const Offset start = manifest.contiguous_start(manifest.end());
  // A tombstone must outlast the older records of its key, and a round could not reach those.
  if (start > local_start) return std::nullopt;
  CompactionPlan plan{start, start, start};
  double base = 0;
  double dirty = 0;
  bool has_expired_tombstones = false;
  bool is_overdue = false;
  for (const RemoteSegment& segment : manifest.segments) {
    if (segment.logical_start < start) continue;
    if (plan.dirty_end == plan.dirty_start && is_clean(segment)) {
      plan.dirty_start = segment.logical_end;
      base += logical_bytes(segment);
      has_expired_tombstones |=
          !retention.keeps_tombstones &&
          is_tombstone_expired(segment.compacted->oldest_tombstone, topic, retention.now);
      // No dirty record is older than the newest one of the base.
      is_overdue = retention.now - segment.max_timestamp >= topic.max_compaction_lag.count();
    } else if (may_compact(segment, topic, retention)) {
      dirty += logical_bytes(segment);
      is_overdue |= segment.compacted.has_value();
    } else {
      break;
    }
    plan.dirty_end = segment.logical_end;
  }
  if (dirty > 0 && (is_overdue || dirty >= topic.min_cleanable_dirty_ratio * (base + dirty))) return plan;
  plan.dirty_end = plan.dirty_start;
  return has_expired_tombstones ? std::optional(plan) : std::nullopt;
}

}  // namespace strom::remote
