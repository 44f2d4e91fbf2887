// The names that the shell lists and completes. Call these only between statements. One thread.
#pragma once

#include <string>
#include <vector>

#include "completion.h"
#include "sql/sql_engine.h"

namespace strom::app {

// Returns the tables of the engine's current database, and the temporary ones.
std::vector<std::string> unqualified_tables(const sql::SqlNames& names, const sql::SqlEngine& engine);

// The result reads the names when it first needs them, and then keeps them. `engine` outlives it.
CompletionNames completion_names(sql::SqlEngine& engine);

}  // namespace strom::app
