// The rows that a statement writes: the query that supplies them, and the columns that they are for.
// Lives on: the engine's thread.
#pragma once

#include "sql/statement_hook.h"
#include "sql/write/schema_statements.h"
#include "sql/write/write_queries.h"

namespace strom::sql {

struct StatementRows {
  columnar::SchemaPtr schema;
  columnar::BatchStream batches;  // It must be destroyed before the next query.
  std::vector<size_t> targets;    // the table position of each column; empty for CREATE TABLE AS
};

// Refuses what the table does not allow. The targets are empty if they depend on the query's result.
// See values_query() for `value_types`.
Result<WriteQuery> query_of(const ClusterStatement& statement, QueryUse use,
                            const std::vector<std::string>& value_types = {});
// Runs that query up to its first rows.
Result<StatementRows> open_rows(StatementContext& context, const ClusterStatement& statement,
                                QueryUse use = QueryUse::kRun);

// Returns the plan for rows with these targets.
Result<WritePlan> plan_of(const ClusterStatement& statement, const model::TableInfo& table,
                          const std::vector<size_t>& targets);
// Returns the targets of `count` values that are given by position, for the columns `names` or else for all.
Result<std::vector<size_t>> positional_targets(const model::TableInfo& table,
                                               const std::vector<std::string>& names, size_t count);
// Returns the position of each key of a PARTITION clause.
Result<std::vector<size_t>> partition_positions(const model::TableInfo& table,
                                                const model::PartitionSpec& spec);

}  // namespace strom::sql
