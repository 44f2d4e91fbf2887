// The coordinator's decisions about rebuilds (model/rebuild.h). Pure. Rationale:
// docs/decisions/0122-switches.md. Fluss has no counterpart.
#pragma once

#include "coordinator/plan.h"

namespace strom::coordinator {

bool is_rebuild_successor(const TableState& table);
// Returns null unless the table with this name is being rebuilt.
const TableState* rebuild_successor(const State& state, const TablePath& path);
// Returns the drop that must precede the event, if that changes a table in a way that its rebuild cannot
// follow. The rebuild then starts again.
std::optional<DropTable> outdated_successor(const State& state, const Event& event);
Result<Plan> plan_seal_table(const State& state, const SealTable& event);

}  // namespace strom::coordinator
