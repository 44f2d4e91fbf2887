// strom ingest verify: has a pipeline compare its tables with their source, and prints what it finds.
#pragma once

#include "cli/ingest/pipeline_sync.h"
#include "cli/output/listing.h"

namespace strom::app {

// Shows the progress on a terminal. Fails after printing if a table differs or is stopped.
Status verify_pipeline(Session& session, const model::PipelineChange& request, SyncLimits limits,
                       Output output);

}  // namespace strom::app
