// What the command line and the HTTP API assume about a new pipeline. Pure; any thread.
#pragma once

#include <optional>
#include <string>

#include "model/pipeline.h"

namespace strom::model {

// Sets the mode that a fluss:// URL implies, and the target database, which the user may have `given`.
void set_pipeline_defaults(Pipeline& pipeline, const std::optional<std::string>& given);

}  // namespace strom::model
