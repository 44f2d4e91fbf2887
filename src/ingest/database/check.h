// The check of a database before a pipeline is created or altered. Blocking; any thread.
#pragma once

#include "ingest/source.h"

namespace strom::ingest::database {

// Returns the selected tables, or all problems at once. The problems of tables that the checkpoint has are
// in the pipeline's status, and do not prevent a change. A source that does not continue the checkpoint does.
Result<model::IngestJobResult> check_source(Source& source, const model::Pipeline& pipeline,
                                            const model::PipelineCheckpoint& checkpoint);

}  // namespace strom::ingest::database
