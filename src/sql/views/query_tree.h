// QueryTree: what a query reads and calls, according to DuckDB's own parser. The outline of rewrite/ skips
// what it does not understand, so it cannot show that a query reads nothing else. Pure; any thread.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "sql/sql_tokens.h"

namespace strom::sql {

struct QueryTree {
  std::vector<SqlName> tables;  // Common table expressions are not among them.
  // These are the functions and operators that a macro could replace, in lower case.
  std::set<std::string> functions;
  size_t stars = 0;
};

// `json` is the result of json_serialize_sql(). kQueryInvalid unless it is one query that changes nothing and
// reads only through table names: no file, parameter, variable, setting, sequence or list of DuckDB's
// objects.
Result<QueryTree> inspect_view_query(std::string_view json);

}  // namespace strom::sql
