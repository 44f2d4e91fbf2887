// CREATE VIEW, DROP VIEW and SHOW CREATE VIEW for stored views. docs/reference/sql.md says when a view is
// stored. Lives on: the engine's thread.
#pragma once

#include <memory>

#include "sql/duckdb_session.h"
#include "sql/statement_hook.h"

namespace strom::sql {

// It sees each statement before `next` does. The context and the session outlive the hook.
std::unique_ptr<StatementHook> make_view_hook(StatementContext& context, DuckdbSession& session,
                                              std::unique_ptr<StatementHook> next);

// Frees the name for a new table. A view that the session has stored becomes temporary, and any other one is
// an error.
Status make_room_for_table(SqlCatalog& catalog, const model::TablePath& path);
// Drops the views that the session has stored in a database without tables, which is about to be dropped.
void make_room_for_drop(SqlCatalog& catalog, const std::string& database);

}  // namespace strom::sql
