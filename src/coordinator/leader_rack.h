// The rules of table.leader.rack, which prefers the servers of one rack as the leaders of a table. Pure.
// Rationale: docs/decisions/0076-zone-local-traffic.md. Fluss has no counterpart.
#pragma once

#include <string_view>

#include "base/result.h"
#include "coordinator/state.h"

namespace strom::coordinator {

// Returns an empty name if the option is not set.
std::string_view leader_rack_of(const TableState& table);

// Whether a registered server has this rack.
bool is_registered_rack(const State& state, std::string_view rack);

// kInvalidConfig if `properties` name a rack that neither a registered server nor an existing table has.
Status check_leader_rack(const State& state, const model::Properties& properties);

// Returns the first replica on a reachable, untagged server of the leader rack, or else the first replica.
ServerId preferred_leader(const State& state, const BucketPlace& place);

// Whether the bucket has no replica in its leader rack and could get one now. False while one of its servers
// is away or tagged, so that a restart copies no data.
bool needs_replica_in_leader_rack(const State& state, const BucketPlace& place);

}  // namespace strom::coordinator
