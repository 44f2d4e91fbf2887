// Resizing: buckets gain or lose replicas until they have as many as their table's replication factor. The
// moves are part of a rebalance. Pure. Rationale: docs/decisions/0051-replication-factor.md. Fluss has no
// counterpart.
#pragma once

#include <map>

#include "coordinator/plan.h"
#include "coordinator/rebalance/balance.h"

namespace strom::coordinator {

// Changes the table's buckets in `layout` and returns those that changed. A bucket keeps its leader and the
// order of its replicas. It gets fewer than the factor if too few servers stay.
std::map<TableBucket, Placement> resize_replicas(const TableState& table, Layout& layout);

// Adds to `plan` the moves that `altered` needs for its new factor or leader rack, as a new rebalance or as
// part of the running one. kInvalidAlterTable if they cannot start now. In plan_rebalance.cc.
Status plan_resize(const State& state, const Settings& settings, const TableState& altered, Timestamp now,
                   Plan& plan);

// table.replication.factor.
size_t replication_factor_of(const TableState& table);

}  // namespace strom::coordinator
