// The columns of a result as a PostgreSQL client sees them, and their values in DataRow messages. Pure; any
// thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <arrow/type_fwd.h>

#include "sql/postgres/translate.h"

namespace strom::sql::postgres {

struct ResultColumn {
  std::string name;
  pgwire::Type type;
  bool is_free = false;    // Trailing zeros of a numeric are left out.
  bool is_nested = false;  // The values are written as JSON.
  ColumnOrigin origin = {};
  Oid vector_type = 0;

  pgwire::Field field() const;
};

// DuckDB's types decide, and the translation refines them where PostgreSQL has several for one of DuckDB's.
// A type that the port cannot write is kNotSupported.
Result<std::vector<ResultColumn>> result_columns(const Translated& translated,
                                                 const std::vector<BoundColumn>& bound);

// Returns DuckDB's name for a type that it exports as this one, or Arrow's name if the port has none for it.
std::string duckdb_type_of(const arrow::DataType& type);

class ColumnWriter {
 public:
  // `style` outlives the writer.
  static Result<ColumnWriter> of(const ResultColumn& column, const arrow::DataType& type, bool binary,
                                 const pgwire::ValueStyle& style);

  // Appends the length and the value.
  Status write(std::string& out, const arrow::Array& array, int64_t row) const;

 private:
  ColumnWriter(ResultColumn column, bool binary, const pgwire::ValueStyle& style)
      : column_(std::move(column)), binary_(binary), style_(&style) {}

  ResultColumn column_;
  bool binary_;
  const pgwire::ValueStyle* style_;
  model::DataType nested_;
};

}  // namespace strom::sql::postgres
