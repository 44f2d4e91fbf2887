// What `create`, `alter` and `status` say about the rules for columns. Pure. Usage: docs/reference/ingest.md.
#pragma once

#include "ingest/database/state.h"

namespace strom::ingest::database {

// Checks the rules for columns against the catalog, and removes the excluded
// columns from `tables`. A rule may outlive its column.
SourceFindings check_column_rules(std::vector<SourceTable>& tables, const model::PipelineRules& rules,
                                  const State& stored, const ExcludedColumns& excluded);
// Names each number that becomes a string, and each column that gets another name.
std::vector<model::SourceWarning> column_notes(const SourceTable& table, const model::PipelineRules& rules);
// Names each column that is left out although no rule names it, and each type that cannot be given.
std::vector<model::SourceWarning> column_warnings(const SourceTable& table, const Exclusions& exclusions,
                                                  const model::PipelineRules& rules,
                                                  std::string_view pipeline);

// Returns `SCHEMA.TABLE.COLUMN` and the suffix, as one argument for a shell.
std::string column_argument(const SourceName& table, std::string_view column, std::string_view suffix = "");

}  // namespace strom::ingest::database
