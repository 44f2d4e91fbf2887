// The rules for changing a table's columns, and the schema that results. Pure; any thread. Described in
// docs/guides/tables.md. Upstream counterpart: server/coordinator/SchemaUpdate, which only appends.
#pragma once

#include "coordinator/plan.h"
#include "model/column_changes.h"
#include "model/table_info.h"

namespace strom::coordinator {

// The table's schema after `changes`. Columns keep their IDs, and added ones get IDs that were never used.
// kInvalidAlterTable gives the reason for a refusal; added columns can also fail as in add_columns().
Result<model::Schema> change_columns(const model::TableInfo& table, const model::ColumnChanges& changes);

bool only_appends_columns(const model::Schema& before, const model::Schema& after);

// Whether the table may take the schema `next` now: considers the opt-in for layout changes, external lake
// tiering and snapshot leases. kInvalidAlterTable.
Status admit_schema(const State& state, const Settings& settings, const TableState& table,
                    const model::Schema& next);

// Flink stores computed columns as custom properties `schema.N.*`, where N is a position among all columns,
// and cannot load a table whose N is too high. Lowers them to fit `column_count` physical columns.
model::Properties fit_computed_columns(const model::Properties& custom_properties, size_t column_count);

}  // namespace strom::coordinator
