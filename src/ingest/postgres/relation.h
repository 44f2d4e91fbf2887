// Relation: a selected table, with what its queries need. Values only; any thread.
#pragma once

#include "ingest/postgres/footprint.h"
#include "ingest/postgres/session.h"

namespace strom::ingest::postgres {

struct Relation {
  // All of these are SQL.
  struct KeyColumn {
    std::string name;
    std::string type;
    std::string operator_schema;  // of the operators by which the key is sorted
  };

  SourceTable table;
  std::string sql_name;
  std::vector<KeyColumn> key;
  bool key_is_enforced = true;  // by a unique index
  bool key_is_indexed = true;   // An index starts with the key's first column.
  bool key_is_nullable = false;
  std::string row_filter = "true";             // of the publication, as SQL
  std::vector<std::string> generated_columns;  // the stream omits them, and so does `table`
  std::vector<std::string> excluded_columns;   // The pipeline's rules name them, so they need no privilege.
  Footprint footprint;

  bool can_start() const { return table.problem.empty() && table.skipped.empty(); }
  // Returns the comma-separated OIDs of the table and its partitions.
  std::string member_ids() const;
  // Returns the name with its partitions, and without tables that inherit from it.
  std::string scope() const { return footprint.partitioned ? sql_name : "ONLY " + sql_name; }
  // Returns a query for the columns of `wanted` in the published rows `t` that meet a condition.
  std::string select_sql(const SourceTable& wanted, std::string_view condition) const;
  // Returns statements that lock out the table's writers, or time out after delaying them for 100 ms.
  std::string exclude_writers_sql() const;
};

}  // namespace strom::ingest::postgres
