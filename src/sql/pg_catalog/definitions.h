// The statements of this directory's SQL files, which define the catalog's relations and functions in DuckDB.
// Pure; any thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "sql/sql_tokens.h"

namespace strom::sql {

struct PgDefinition {
  // The files write `pg_catalog.pg_class`. In DuckDB that is one quoted name, which no table of the cluster
  // can have, and which hides none of DuckDB's functions.
  std::string duckdb_name;
  size_t number = 0;  // Its position among the definitions.
  bool is_relation = false;
  std::string statement = {};
  std::vector<const PgDefinition*> uses = {};  // These must be created first.
};

// An unqualified name is in pg_catalog. Returns null if there is no such definition.
const PgDefinition* find_pg_definition(const SqlName& name);

}  // namespace strom::sql
