// Runs CREATE, ALTER and DROP in the cluster. Calls block; any thread except the
// connection's loop. Errors have the codes of query_errors.h.
#pragma once

#include "sql/sql_catalog.h"
#include "sql/write/write_statement.h"

namespace strom::sql {

// A parsed statement, with what its name means in the cluster.
struct ClusterStatement {
  StatementHead head;
  StatementBody body = {};
  model::TablePath path = {};  // Of a database, `table` is empty.
  // It is absent only for CREATE, for a database, and with IF EXISTS.
  std::optional<model::TableInfo> table = std::nullopt;
};

// For a statement that writes no rows.
Status change_schema(SqlCatalog& catalog, const ClusterStatement& statement);

// For CREATE TABLE: false if the table exists and IF NOT EXISTS was given. An existing table is otherwise an
// error, unless it is to be replaced.
Result<bool> is_to_be_created(const ClusterStatement& statement);
// Creates or replaces the table, prints the statement's warnings, and calls `fill`, which may be null, with
// the table that is to get the rows. If that fails, no table is replaced. False means the same as above.
using FillTable = std::function<Status(const model::TablePath&)>;
Result<bool> create_described_table(SqlCatalog& catalog, const ClusterStatement& statement,
                                    const model::TableDescriptor& descriptor,
                                    const FillTable& fill = nullptr);

}  // namespace strom::sql
