// The queries that supply the rows of INSERT, UPDATE, DELETE and COPY. They keep every parameter of the
// statement once, and in its order. Pure; any thread.
#pragma once

#include <string>
#include <vector>

#include "sql/write/write_plan.h"
#include "sql/write/write_statement.h"

namespace strom::sql {

struct WriteQuery {
  std::string text;
  std::vector<size_t> targets = {};  // the table position of each result column
};

// A query that is only described casts each bare parameter to its column's type, so that a client learns that
// type. One that runs must not, because DuckDB's casts round. A retry selects from RetriedRows.
enum class QueryUse : uint8_t { kRun, kDescribe, kRetry };

// Puts the statement's leading WITH clause, if it has one, in front of a query.
std::string with_common_tables(std::string_view with, std::string_view query);

// `targets` has the position in `table` of each value of a row. The query returns DuckDB's type of each
// expression in VALUES as a row. It is empty if no column has two expressions, whose types could differ.
std::string value_types_query(const InsertStatement& insert, const model::TableInfo& table,
                              const std::vector<size_t>& targets);
// `types` is the result of that query, or empty.
WriteQuery values_query(const InsertStatement& insert, const model::TableInfo& table,
                        const std::vector<size_t>& targets, QueryUse use,
                        const std::vector<std::string>& types = {});

// Returns the key of each selected row once, its new values, and those of WritePlan::read.
WriteQuery change_query(const ChangeStatement& change, const WritePlan& plan, QueryUse use);

// Returns the file's rows. Those of a CSV file are `columns` strings each, and include any header.
std::string copy_query(const CopyStatement& copy, size_t columns);

}  // namespace strom::sql
