// The parts of the parser of write_statement.h. Each starts at the cursor and stops after its part.
#pragma once

#include "sql/write/write_statement.h"

namespace strom::sql {

// parse_rows.cc
Result<InsertStatement> parse_insert(SqlCursor& in);
Result<ChangeStatement> parse_update(SqlCursor& in);
Result<ChangeStatement> parse_delete(SqlCursor& in);
// Takes a query, up to the end or a clause of the statement around it.
Result<std::string_view> parse_inner_query(SqlCursor& in);

// parse_copy.cc
Result<CopyStatement> parse_copy(SqlCursor& in);

// parse_tables.cc
Result<CreateTableStatement> parse_create_table(SqlCursor& in);
Result<AlterTableStatement> parse_alter_table(SqlCursor& in);
// Takes `(key = value, …)`.
Result<model::Properties> parse_option_list(SqlCursor& in);
// The same, with only strings, numbers and booleans as values.
Result<model::PartitionSpec> parse_partition(SqlCursor& in);

// parse_indexes.cc. Takes what follows the word INDEX, up to the name of the table.
std::optional<StatementHead::Verb> take_index_name(SqlCursor& in, StatementHead& head, bool creates);
Result<CreateIndexStatement> parse_create_index(const StatementHead& head, SqlCursor& in);

// parse_types.cc. Takes a type in DuckDB's or Flink's spelling, without a final NOT NULL.
Result<model::DataType> parse_sql_type(SqlCursor& in, std::vector<std::string>& warnings);

}  // namespace strom::sql
