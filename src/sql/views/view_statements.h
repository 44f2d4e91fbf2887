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

}  // namespace strom::sql
