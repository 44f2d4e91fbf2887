// The coordinator's decisions about switches, which give a table's name to another table, and keep the first
// as a dropped one. Pure. Rationale: docs/decisions/0122-switches.md. Fluss has no counterpart.
//     successor, or kept predecessor --decision--> next entry --undrop--> table
#pragma once

#include "coordinator/plan.h"

namespace strom::coordinator {

Result<Plan> plan_switch_table(const State& state, const SwitchTable& event, Timestamp now);
// Returns the table that a decided switch has yet to give its name to, if there is one.
std::optional<TableId> next_table(const State& state, const TablePath& path);
// Returns all such tables.
std::vector<TableId> next_tables(const State& state);
// Returns the entries of the tables that switches have replaced, and that lead to this one, the latest first.
std::vector<const DroppedState*> predecessors_of(const State& state, const TableState& table);

}  // namespace strom::coordinator
