// The check of a database before a pipeline is created or altered. Blocking; any thread.
#pragma once

#include "ingest/source.h"

namespace strom::ingest::database {

// Returns the selected tables, or all problems at once. `known` are the tables that the pipeline has already;
// their problems are in its status, and do not prevent a change.
Result<model::IngestJobResult> check_source(Source& source, const model::Pipeline& pipeline,
                                            const std::vector<model::PipelineTable>& known);

}  // namespace strom::ingest::database
