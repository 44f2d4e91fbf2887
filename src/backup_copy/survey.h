// Decides what a copy holds of each table, from two checkpoints of the backup: one before a round of uploads,
// and one after it. KV and lake snapshots of the first are covered by the logs of the second, unless those
// have expired in between. Only reads; any loop. Format: docs/formats/backup-copy.md.
#pragma once

#include "backup_copy/bucket_files.h"
#include "model/lake_table_node.h"
#include "model/table_info.h"

namespace strom::backup_copy {

// A table as the nodes of one checkpoint have it.
struct TableNodes {
  model::TableInfo info;
  std::vector<BucketName> buckets;
  std::vector<std::string> subtrees;  // the roots of all its nodes
  model::LakeTableNode lake;          // empty if it was never tiered

  // Whether it has a lake table, in any format.
  bool has_lake() const { return info.options.lake_enabled || lake.latest() != nullptr; }
};

// Returns the tables by ID.
Result<std::map<model::TableId, TableNodes>> tables_of(const Nodes& nodes);

struct TableSurvey {
  Nodes nodes;  // They name only `files`.
  std::vector<File> files;
  std::vector<std::string> roots;  // of those files
};

struct SurveyInput {
  const Nodes& before;
  const Nodes& after;
  const TableNodes* earlier = nullptr;  // the table in `before`, if it existed
  const TableNodes& table;              // in `after`
  // Accepts a KV snapshot past the end of the log, if the table can do without the changelog in between.
  bool is_last_attempt = false;
};

// Returns nothing if the logs do not cover the snapshots, so that the table needs another round. The lake
// node of the result is the earlier one.
async::Task<Result<std::optional<TableSurvey>>> survey_table(const Original& original, SurveyInput input);

// Sets the files of the producers in `checkpoint`, and removes the nodes of those that have ended.
async::Task<Status> survey_producers(const Original& original, Checkpoint& checkpoint);

}  // namespace strom::backup_copy
