// Decides whether and how one table is mirrored. The check shows the plan, and the worker makes it again
// before it creates a target. It changes nothing. Lives on: the worker's loop.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "ingest/table_mirror/deleted_rows.h"
#include "ingest/table_mirror/source_cluster.h"
#include "ingest/table_mirror/target_options.h"

namespace strom::ingest::table_mirror {

struct TablePlan {
  model::PlannedTarget target;
  model::TableDescriptor descriptor = {};
  std::vector<model::MirrorFinding> findings = {};
  model::DeletedRows deleted = {};  // in the source, if its logs have none of them any more

  void add(model::MirrorFinding finding);
  // Returns the first finding that blocks, with its remedy, or an empty string.
  std::string refusal() const;
};

model::TablePath target_path_of(const model::Pipeline& pipeline, model::TablePath source);
bool leaves_out_history(const model::Pipeline& pipeline);
async::Task<Result<TargetSite>> target_site(SourceCluster& source, const model::TableInfo& table);

// Plans a table that the pipeline does not copy yet. `taken` has the pipeline's other tables. With
// `replaces`, the present target and its lake table are no obstacles. An error means that a later call may
// succeed.
async::Task<Result<TablePlan>> plan_table(SourceCluster& source, const model::TableInfo& table,
                                          const std::vector<model::PipelineTable>& taken,
                                          bool replaces = false);

// Fails with kInvalidTable if the target cannot get a lake table of its own.
async::Task<Status> check_own_lake(SourceCluster& source, const model::TableInfo& table,
                                   const model::TableDescriptor& target);

// Whether a selected table is no candidate at all: a topic, or one of the pipeline's own targets.
async::Task<Result<bool>> is_ignored(SourceCluster& source, const model::TableInfo& table,
                                     const std::vector<model::PipelineTable>& own);

}  // namespace strom::ingest::table_mirror
