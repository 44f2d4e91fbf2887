// The hook through which a SqlEngine runs the statements that change the cluster's tables and databases.
// Lives on: the engine's thread. docs/reference/sql.md is the manual.
#pragma once

#include <memory>

#include "sql/statement_hook.h"

namespace strom::sql {

// Without SqlOptions::write, the hook only explains why such a statement fails or is temporary. `context`
// outlives the hook.
std::unique_ptr<StatementHook> make_write_hook(StatementContext& context);

}  // namespace strom::sql
