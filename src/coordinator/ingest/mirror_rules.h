// The coordinator's rules for mirrors, beyond those of rules.h. They change nothing, and fail with
// kInvalidConfig. Lives on: the coordinator's loop. Usage: docs/reference/mirroring.md.
#pragma once

#include <string>
#include <vector>

#include "coordinator/ingest/runner.h"
#include "model/mirror.h"

namespace strom::coordinator {

// Returns the table if it has the mark of this pipeline, sealed or not.
const TableState* marked_table(const State& state, const model::Pipeline& pipeline, const std::string& table);
// Returns the event that gives a table this mark, or removes its mark.
AlterTable mark_event(const TableState& table, std::optional<model::MirrorMark> mark);

// Returns the targets in the checkpoint, the report and the catalog.
std::vector<model::PipelineTable> mirror_targets(const State& state, const PipelineRunner& runner);
// Returns the target with this source name, else with this name, else the only one with it in any database.
Result<model::PipelineTable> named_target(const model::Pipeline& pipeline,
                                          const std::vector<model::PipelineTable>& targets,
                                          const std::string& name);

// Adds the cluster's refusals of new targets to the findings of a check, and removes their descriptors.
// Unless it is a dry run, a finding that blocks is an error.
Status judge_mirror_plan(const Coordinator& coordinator, const model::Pipeline& pipeline, bool dry_run,
                         model::IngestJobResult& found);
// Refuses a new selection that lacks a target which only the pipeline can write.
Status check_keeps_targets(const State& state, const PipelineRunner& runner,
                           const std::vector<model::PipelineTable>& selected);
// Returns the pipeline with a resync of these targets, which must not be promoted, at its next revision.
Result<model::Pipeline> with_mirror_resync(const State& state, const PipelineRunner& runner,
                                           const std::vector<std::string>& names);
// Refuses while targets are unpromoted, unless `force` is set. Returns what the user gives up by the drop.
Result<std::vector<model::SourceWarning>> check_mirror_drop(const State& state, const PipelineRunner& runner,
                                                            bool force);
// Returns the error for a request that does not apply to the pipeline of a rebuild.
Error rebuild_refusal(const model::Pipeline& pipeline);

}  // namespace strom::coordinator
