// The members `mirror` in the documents of /api/v1/pipelines. Pure; any thread.
#pragma once

#include "http/api/json.h"
#include "model/pipeline_status.h"

namespace strom::http {

// Both return null unless the pipeline is a mirror.
Json mirror_json(const model::PipelineStatus& status);
Json mirror_target_json(const model::PipelineStatus& status, const model::IngestTableReport& target);

}  // namespace strom::http
