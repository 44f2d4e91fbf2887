// The files with a pipeline's credentials. Blocking; any thread.
#pragma once

#include "base/options.h"
#include "model/pipeline.h"

namespace strom::ingest {

// Checks that each file that the pipeline names is a readable regular file, and below
// strom.ingest.secrets.dir if that is set. Returns the first line of the password file, or an empty string
// without one. Fails with kInvalidConfig.
Result<std::string> read_source_password(const model::Pipeline& pipeline, const Options& options);

}  // namespace strom::ingest
