#include "remote/retention.h"

#include <utility>

namespace strom::remote {

using model::Offset;
using model::Timestamp;

namespace {

bool exceeds_ttl(Timestamp timestamp, Timestamp now, Millis ttl) {
  return ttl.count() > 0 && timestamp != model::kNoTimestamp && timestamp < now - ttl.count();
}

template <class Segment>
Timestamp segment_aged_from(const Segment& segment, Offset end, const MirroredAges& mirrored) {
  const Timestamp recorded = segment.max_record_time.value_or(model::kNoTimestamp);
  Timestamp time = std::max(segment.max_timestamp, recorded);
  if (end > mirrored.end || time == model::kNoTimestamp) return time;
  if (!mirrored.by_arrival && recorded != model::kNoTimestamp) time = recorded;
  return time + std::clamp<int64_t>(mirrored.last_commit - time, 0, mirrored.slack.count());
}

}  // namespace

Timestamp Retention::aged_from(const log::SegmentInfo& segment) const {
  return segment_aged_from(segment, segment.end_offset, mirrored);
}

Timestamp Retention::aged_from(const model::RemoteSegment& segment) const {
  return segment_aged_from(segment, segment.logical_end, mirrored);
}

bool Retention::is_expired(Timestamp max_timestamp) const {
  return local_ttl.count() != 0 && exceeds_ttl(max_timestamp, now, ttl);  // 0 in either disables expiry
}

bool Retention::is_locally_expired(Timestamp max_timestamp) const {
  return is_expired(max_timestamp) || (tiered && exceeds_ttl(max_timestamp, now, local_ttl));
}

Offset Retention::local_bound(std::span<const log::SegmentInfo> segments, Offset copied_end) const {
  Offset bound = segments.front().base_offset;
  auto remaining = static_cast<int64_t>(segments.size());
  for (const log::SegmentInfo& segment : segments) {
    if (segment.active || segment.end_offset > keep_from) break;
    const bool surplus = remaining > local_segments || segment.end_offset <= base_end ||
                         is_locally_expired(segment.max_timestamp);
    if (!may_drop(segment.end_offset, aged_from(segment)) && !(surplus && segment.end_offset <= copied_end))
      break;
    bound = segment.end_offset;
    --remaining;
  }
  return bound;
}

size_t Retention::expired_count(const model::RemoteLogManifest& manifest) const {
  size_t count = 0;
  for (const model::RemoteSegment& segment : manifest.segments) {
    if (segment.logical_end > keep_from || !may_drop(segment.logical_end, aged_from(segment))) break;
    ++count;
  }
  return count;
}

Offset size_bound(std::span<const log::SegmentInfo> local, const model::RemoteLogManifest* remote,
                  uint64_t bytes) {
  uint64_t newer = 0;
  for (auto segment = local.rbegin(); segment != local.rend(); ++segment) {
    if (!segment->active && newer >= bytes) return segment->end_offset;
    newer += segment->bytes;
  }
  if (remote == nullptr) return Offset(0);
  for (auto segment = remote->segments.rbegin(); segment != remote->segments.rend(); ++segment) {
    if (segment->logical_end > local.front().base_offset) continue;
    if (newer >= bytes) return segment->logical_end;
    // The size of a file that overlaps another one would count some rows twice.
    if (segment->start == segment->logical_start && segment->end == segment->logical_end)
      newer += segment->bytes;
  }
  return Offset(0);
}

Offset tail_start(std::span<const log::SegmentInfo> local, const model::RemoteLogManifest* remote,
                  uint64_t segment_bytes) {
  uint64_t newer = 0;
  const auto overflows = [&](uint64_t bytes) {
    return std::exchange(newer, newer + bytes) > 0 && newer > segment_bytes;
  };
  for (auto segment = local.rbegin(); segment != local.rend(); ++segment) {
    if (overflows(segment->bytes)) return segment->end_offset;
  }
  if (remote == nullptr) return Offset(0);
  for (auto segment = remote->segments.rbegin(); segment != remote->segments.rend(); ++segment) {
    if (segment->logical_end <= local.front().base_offset && overflows(segment->bytes))
      return segment->logical_end;
  }
  return Offset(0);
}

}  // namespace strom::remote
