// The decisions about stored views. Pure; any thread. Format: docs/formats/nodes.md.
#pragma once

#include "coordinator/plan.h"

namespace strom::coordinator {

Plan plan_create_view(const State& state, const CreateView& event);
Plan plan_drop_view(const State& state, const DropView& event);

// kTableAlreadyExist if a view has this name in any case, since SQL would then read the table in its place.
Status check_no_view(const State& state, const TablePath& path);
// kDatabaseNotEmpty if a view would still work although its database has no tables. The others have lost
// their tables, and clients that know no views must be able to drop the database.
Status check_no_working_view(const State& state, const std::string& database);

}  // namespace strom::coordinator
