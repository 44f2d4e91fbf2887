// A DELETE of a log table changes only its lake, so a mirror copies and keeps those rows. These functions
// find out whether a target can have any. Lives on: the worker's loop. Rationale:
// docs/decisions/0112-mirrored-tables.md.
#pragma once

#include "ingest/table_mirror/source_cluster.h"
#include "model/lake_table_node.h"

namespace strom::ingest::table_mirror {

bool accepts_deleted_rows(const model::Pipeline& pipeline);

// Returns no rows for a primary-key table, whose changelog has its deletes.
async::Task<Result<model::DeletedRows>> read_deleted_rows(client::Connection& connection,
                                                          const model::TableInfo& table,
                                                          async::Deadline deadline);

// Whether a log of the source still has a record from before the latest DELETE.
async::Task<Result<bool>> may_log_deleted_rows(SourceCluster& source,
                                               const std::vector<SourcePartition>& partitions,
                                               const model::DeletedRows& deleted);

// Returns how many more rows the source has deleted than the target. The target has none of `before`.
int64_t surplus_rows(const model::DeletedRows& before, const model::DeletedRows& source,
                     const model::DeletedRows& target);

struct DeletionWarning {
  std::string text;  // It has the remedy, and is empty if the source has deleted no rows since `before`.
  bool has_surplus = false;
};
// Equal counts do not prove equal rows, so they get a warning too.
DeletionWarning compare_deletions(const model::DeletedRows& before, const model::DeletedRows& source,
                                  const model::DeletedRows& in_target, const model::TableInfo& target);

}  // namespace strom::ingest::table_mirror
