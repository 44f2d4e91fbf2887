#include "replica/visible_start.h"

#include <algorithm>

#include "replica/replica.h"

namespace strom::replica {

model::Offset visible_start(Replica& replica, model::Offset truncated) {
  const model::TableInfo& table = replica.table();
  const model::Refill& refill = table.refill;
  // A rebuild, and the cut of a log that is refilled in place, take the rows of that undo along.
  if ((!refill.hides_expired && !refill.held_since) || refill.is_rebuilt ||
      (refill.is_active() && refill.held_ttl && !table.is_partitioned()) || table.has_primary_key() ||
      table.options.lake_enabled)
    return truncated;
  remote::Retention rule =
      replica.retention(model::Timestamp(replica.log().directory().runtime().clock().wall_ms()));
  rule.held_since = model::Timestamp(INT64_MAX);
  model::Offset start = truncated;
  if (const auto& copy = replica.tiers().last_remote()) {
    if (const size_t count = rule.expired_count(copy->manifest); count > 0)
      start = std::max(start, copy->manifest.segments[count - 1].logical_end);
  }
  const std::vector<log::SegmentInfo> segments = replica.log().segments();
  const model::Offset bound = rule.local_bound(segments, model::Offset(0));
  return bound > segments.front().base_offset ? std::max(start, bound) : start;
}

}  // namespace strom::replica
