// The check of a database before a pipeline is created or altered; table_plan.h then checks the targets.
// Blocking; any thread.
#pragma once

#include <map>
#include <set>

#include "ingest/excluded_columns.h"
#include "model/problem_list.h"

namespace strom::ingest::database {

inline constexpr std::string_view kSourceNotReady = "the source is not ready";

struct CheckedSource {
  std::vector<SourceTable> tables;  // the selected ones, without their excluded columns
  std::map<SourceName, std::vector<std::string>> excluded_columns;
  model::ProblemList problems;  // besides each SourceTable::problem
  std::vector<model::SourceWarning> warnings;
  std::vector<model::PipelineTable> known;  // the checkpoint's tables, under their present source names
};

// Fails if the catalog cannot be read, or if the source does not continue the checkpoint. The source must add
// each table that it sees to `existing`, selected or not.
Result<CheckedSource> check_source(Source& source, const model::Pipeline& pipeline,
                                   const model::PipelineCheckpoint& checkpoint,
                                   const std::set<SourceName>& existing, const ExcludedColumns& excluded);

model::SourceWarning skipped_warning(const SourceTable& table);

}  // namespace strom::ingest::database
