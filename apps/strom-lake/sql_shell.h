// Runs SQL statements and prints their results: from a script, or interactively. One thread.
#pragma once

#include <string>

#include "shell/script_runner.h"
#include "sql/sql_engine.h"

namespace strom::app {

// The text may have dot commands between its statements. Stops at the first error.
Status run_sql_script(sql::SqlEngine& engine, const std::string& text, const ScriptOptions& options);
// Reads statements from the terminal until the end of input. Ctrl-C cancels the running statement.
Status run_sql_shell(sql::SqlEngine& engine, const ScriptOptions& options);

}  // namespace strom::app
