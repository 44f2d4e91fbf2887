// Strom's columns may differ only in case, but DuckDB binds any spelling to the first of them. This check
// refuses a statement that would therefore read another column than it names. It sees only tokens, so it also
// refuses a name that it cannot attribute to another table. Pure; any thread.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/schema.h"
#include "sql/sql_tokens.h"

namespace strom::sql {

struct SpelledTable {
  std::string name;
  const std::vector<model::Column>& columns;
  // Returns the column names if a name in a FROM clause is that of another table of the cluster, else none.
  std::function<std::vector<std::string>(const SqlName&)> other_columns;
  const std::set<std::string>& macros;  // of the session, in lower case
  // It is told of a statement that uses names which its tokens do not show.
  std::function<void(const std::string&)> warn;
};

// `statement` reads the table, possibly through a view. The error is kQueryInvalid.
Status check_column_spelling(const SqlTokens& statement, const SpelledTable& table);

}  // namespace strom::sql
