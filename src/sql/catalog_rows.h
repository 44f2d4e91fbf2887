// CatalogRows: the databases, tables and views, or columns that the user may describe, as Arrow batches.
// Calls block; one thread at a time, which is not the connection's loop.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "columnar/batch.h"
#include "format/predicate.h"
#include "sql/sql_catalog.h"

namespace strom::sql {

class CatalogRows {
 public:
  // kNames lists the tables without fetching their descriptions.
  enum class Kind : uint8_t { kDatabases, kNames, kTables, kColumns };
  // Returns DuckDB's name of each column's type.
  using TypeNames = std::function<Result<std::vector<std::string>>(const model::Schema&)>;

  static Result<Kind> parse_kind(std::string_view text);
  static model::Schema schema_of(Kind kind);

  // `name` is empty, or is the only table of kColumns or the only database of the other kinds. Like that of a
  // scan, the filter only saves requests.
  CatalogRows(SqlCatalog& catalog, Kind kind, std::string name, format::Predicate filter)
      : catalog_(catalog), kind_(kind), name_(std::move(name)), filter_(std::move(filter)) {}

  // Returns null at the end.
  Result<columnar::Batch> next(const TypeNames& type_names);

 private:
  using Rows = std::vector<format::RowValue>;

  Result<Rows> next_rows(const TypeNames& type_names);
  Status list_next_database();
  Status list_views(const std::string& database);
  Rows describe_views();
  Result<Rows> describe_next_tables(const TypeNames& type_names);

  SqlCatalog& catalog_;
  const Kind kind_;
  const std::string name_;
  const format::Predicate filter_;
  bool started_ = false;
  std::deque<std::string> databases_;
  std::deque<model::TablePath> tables_;
  std::vector<model::NamedView> views_;  // For kNames, they have no definitions.
};

}  // namespace strom::sql
