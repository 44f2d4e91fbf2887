// The coordinator's rules for the settings of model/pipeline_rules.h. Pure. Format:
// docs/formats/pipelines.md.
#pragma once

#include "model/pipeline_status.h"

namespace strom::coordinator {

// Returns whether a release without the feature ingest-repair would misread this valid definition.
bool needs_repair_feature(const model::Pipeline& pipeline);
// Returns a new pipeline with the defaults that pipelines of earlier releases do not have.
model::Pipeline with_repair_defaults(model::Pipeline pipeline);
// Returns what the creator of a pipeline must know about its settings.
std::vector<model::SourceWarning> creation_notices(const model::Pipeline& pipeline);

// Returns the settings after an alter. The rules stay if the client does not know them, and removing an
// exclusion fails with kInvalidConfig unless the change is forced.
Result<model::Properties> altered_settings(const model::Pipeline& current,
                                           const model::PipelineChange& change);
// Tells what becomes of the tables among `before` that the check of an alter has not found again.
std::vector<model::SourceWarning> departure_notices(const model::Pipeline& pipeline,
                                                    const std::vector<model::PipelineTable>& before,
                                                    const model::IngestJobResult& found);

}  // namespace strom::coordinator
