// QueryShape: the joins and the top-N of a query, according to DuckDB's parser. DuckDB passes neither to a
// table function, so they are derived here. Whatever is not understood is left out. Pure; any thread.
#pragma once

#include <functional>
#include <optional>

#include "model/table_path.h"
#include "sql/sql_tokens.h"

namespace strom::sql {

// One place where a statement names a table. Several must be in one FROM clause, which DuckDB binds from left
// to right.
struct Mention {
  model::TablePath table;
  size_t number = 0;
  size_t count = 1;  // of the table's mentions

  bool operator==(const Mention&) const = default;
};

struct ShapeColumn {
  Mention of;
  size_t position = 0;
};

// A row of the target's table cannot affect the result unless a row of the source's table has its value.
struct JoinLink {
  ShapeColumn target;
  ShapeColumn source;
};

// The query returns `limit` rows of one table after skipping `offset`, in an order that starts with `column`.
struct TopShape {
  ShapeColumn column;
  bool descending = false;
  bool nulls_first = false;
  int64_t limit = 0;
  int64_t offset = 0;
};

struct QueryShape {
  std::vector<JoinLink> links;
  std::optional<TopShape> top;
  bool is_count = false;  // The result is the number of a table's rows, and nothing else.
};

struct ShapeContext {
  struct Table {
    model::TablePath path;
    std::vector<std::string> columns;  // as SQL names them
  };
  // Returns nothing unless the name means a table that the statement reads exactly so often.
  std::function<std::optional<Table>(const SqlName&, size_t)> table;
  std::function<bool(const std::string&)> is_macro;
  std::function<std::optional<int64_t>(const std::string&)> integer_parameter;
  bool has_default_order = true;  // No setting changes the direction or the place of nulls.
};

// `json` is the result of json_serialize_sql().
QueryShape find_query_shape(std::string_view json, const ShapeContext& context);

}  // namespace strom::sql
