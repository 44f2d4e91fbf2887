// Brings the leaders of tables with table.leader.rack into that rack, as part of a rebalance. Pure.
// Rationale: docs/decisions/0076-zone-local-traffic.md. Fluss has no counterpart.
#pragma once

#include <functional>
#include <map>

#include "coordinator/rebalance/balance.h"

namespace strom::coordinator {

// Changes the `chosen` buckets of `layout` whose leader is outside their leader rack or is leaving, and
// returns them with the leader first. A bucket without a replica in the rack exchanges one, and never spans
// fewer racks for it. Nothing changes for a rack in which no server stays.
std::map<model::TableBucket, Placement> place_leaders_in_racks(
    Layout& layout, const std::function<bool(const model::TableBucket&)>& chosen);

}  // namespace strom::coordinator
