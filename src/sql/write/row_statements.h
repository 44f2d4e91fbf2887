// Runs the statements that write rows: INSERT, UPDATE, DELETE, TRUNCATE, COPY and CREATE TABLE AS. Each
// becomes a query, whose result is staged and then written. Lives on: the engine's thread.
#pragma once

#include <functional>

#include "sql/statement_hook.h"
#include "sql/write/schema_statements.h"
#include "sql/write/staged_write.h"

namespace strom::sql {

// Steps that a removal adds to a write.
struct WriteExtension {
  // An INSERT calls this instead of sending its staged rows to the writer. An error says that none was sent.
  std::function<Result<WriteOutcome>(StagedWrite&, const WritePlan&, TableWriter&)> send = nullptr;
  // See ChangeOptions for these two.
  std::function<Status()> on_lake_only = nullptr;
  std::string lake_only_reason = {};
};

bool writes_rows(const ClusterStatement& statement);
// Returns the number of acknowledged rows. An error's message states it too.
Result<int64_t> write_rows(StatementContext& context, const ClusterStatement& statement,
                           const WriteExtension& extension = {});
// Binds the statement's query without running it.
Result<columnar::SchemaPtr> parameters_of_write(StatementContext& context, const ClusterStatement& statement);

// Runs a query whose result is one string.
Result<std::string> query_string(StatementContext& context, const std::string& query);

}  // namespace strom::sql
