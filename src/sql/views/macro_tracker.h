// MacroTracker: tells the ViewExpander which macros a session has. DuckDB cannot be asked while it binds, and
// asking is slow, so it is asked only after statements that may have changed them. Lives on: the engine's
// thread.
#pragma once

#include <string_view>

#include "sql/duckdb_session.h"
#include "sql/views/view_expander.h"

namespace strom::sql {

class MacroTracker {
 public:
  // Call it before each statement, while no result is open.
  void before_statement(std::string_view text, DuckdbSession& session, ViewExpander& views);

 private:
  bool may_change_macros(std::string_view text);
  void refresh(DuckdbSession& session, ViewExpander& views);

  bool outdated_ = false;
  bool had_macros_ = false;
  bool attached_ = false;
};

}  // namespace strom::sql
