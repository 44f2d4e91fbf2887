// strom ingest sync: waits until the state that a pipeline's source has now is in its tables.
#pragma once

#include "cli/session.h"
#include "model/pipeline_status.h"

namespace strom::app {

struct SyncLimits {
  Millis failing;               // how long the pipeline may fail without progress
  std::optional<Millis> total;  // absent: as long as it takes
};

// Shows the progress on a terminal. Returns the status at the end, or why the state cannot arrive.
Result<model::PipelineStatus> await_pipeline(Session& session, const std::string& name, SyncLimits limits);

}  // namespace strom::app
