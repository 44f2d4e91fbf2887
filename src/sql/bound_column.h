// A result column of a query that DuckDB has bound. Values only, any thread.
#pragma once

#include <string>

namespace strom::sql {

struct BoundColumn {
  std::string name;
  std::string type;  // DuckDB's name of it
};

}  // namespace strom::sql
