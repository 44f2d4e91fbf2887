// What `strom ingest` prints. Names and errors come from the source, so text output escapes them.
#pragma once

#include "cli/output/listing.h"
#include "model/pipeline_status.h"

namespace strom::app {

Status print_pipelines(const std::vector<model::PipelineStatus>& pipelines, Output output);
Status print_pipeline(const model::PipelineStatus& status, Output output);
// As text, the warnings go to standard error.
Status print_change(const model::PipelineChange& change, const model::IngestJobResult& result, Output output);

}  // namespace strom::app
