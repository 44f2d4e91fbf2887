// The SQL that makes a column of a Parquet file, as DuckDB reads it, equal to that column as Strom's reader
// returns it. Only conversions that are known to agree are accepted. Pure; any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "columnar/lake_table.h"
#include "columnar/parquet_columns.h"

namespace strom::sql {

// The alias of the file in the expressions.
inline constexpr std::string_view kFileAlias = "p";

// Whether any file could qualify for a table of this schema.
bool may_read_directly(const arrow::Schema& table);

// Whether DuckDB can tell the file's columns apart from each other and from its own virtual ones.
bool has_distinct_names(const std::vector<std::string>& stored_names);

struct DirectColumn {
  columnar::FieldPtr in_table;
  columnar::FieldPtr in_lake;  // null if the lake table lacks the column
  std::string type;            // DuckDB's name for the type in the table
};

// `stored` has no field if the file lacks the column. Nullopt if the two readers might disagree.
std::optional<std::string> column_expression(const DirectColumn& column, const columnar::FileColumn& stored);

// Conditions on the stored values that every row in the range meets. DuckDB cannot derive them from a filter
// on a timestamp that the expression rounds, and needs them to skip row groups.
std::vector<std::string> stored_bounds(const DirectColumn& column, const columnar::FileColumn& stored,
                                       const columnar::ColumnRange& range);

// Whether a file that stores a column of the table's type as `stored` can take any of its values: each is
// kept, or columnar::convert() fails.
bool can_store(const arrow::DataType& in_table, const arrow::DataType& stored);

// Whether values of this type, as DuckDB has them, are equal exactly if their primary keys are.
bool is_joinable_key(const arrow::DataType& type);

}  // namespace strom::sql
