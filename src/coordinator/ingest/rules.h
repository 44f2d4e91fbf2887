// The coordinator's rules for changes of a pipeline, beyond model::Pipeline::validate(). They change nothing,
// and fail with kInvalidConfig or with the error of CREATE_TABLE. Lives on: the coordinator's loop.
#pragma once

#include "coordinator/coordinator.h"
#include "model/pipeline.h"

namespace strom::coordinator {

// Returns `stored` with the fields that a user gives taken from `given`.
model::Pipeline with_definition(model::Pipeline stored, const model::Pipeline& given);
// Checks that the server may read the files that the settings name.
Status check_files(const model::Properties& settings, const Options& options);
Status check_checkpoint_fits(const model::Pipeline& pipeline, size_t tables, int32_t default_buckets);
// Checks the definition, its files, and that its tables could be created.
Status check_definition(const Coordinator& coordinator, const model::Pipeline& pipeline);
// Checks that `wanted` is based on `current`, and keeps what the existing tables depend on.
Status check_alteration(const model::Pipeline& current, const model::Pipeline& wanted);
// Returns whether the two differ in something that the source check examines.
bool changes_source(model::Pipeline current, model::Pipeline wanted);
// Returns the one among `known` that has this source or target name.
Result<model::PipelineTable> named_table(const model::Pipeline& pipeline,
                                         const std::vector<model::PipelineTable>& known,
                                         const std::string& name);
// Returns the pipeline with a resync at its next revision: of the named ones among `known`, or of everything.
Result<model::Pipeline> with_resync(model::Pipeline pipeline, const std::vector<model::PipelineTable>& known,
                                    const std::vector<std::string>& names);
// Describes what a PostgreSQL pipeline has created in its source, and how to remove it by hand.
model::SourceWarning source_remains(const model::Pipeline& pipeline);

}  // namespace strom::coordinator
