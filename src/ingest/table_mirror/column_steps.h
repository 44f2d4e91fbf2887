// How a target's columns follow its source's, one schema at a time. Both tables then have the same columns in
// the same order, whatever their IDs, so rows need no mapping. Pure; any thread.
#pragma once

#include <string>
#include <vector>

#include "model/column_changes.h"

namespace strom::ingest::table_mirror {

// Returns the same columns and key with the IDs of a new table.
Result<model::Schema> renumbered(const model::Schema& schema);
// Compares the names, the order and the types.
bool same_columns(const model::Schema& a, const model::Schema& b);
// Returns the change by which a table went from one schema to its next, matching columns by ID. `fixed` names
// the columns that no change may move.
model::ColumnChanges column_step(const model::Schema& before, const model::Schema& after,
                                 const std::vector<std::string>& fixed);

}  // namespace strom::ingest::table_mirror
