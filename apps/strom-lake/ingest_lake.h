// The lake catalogs as the children of an ingest pipeline use them.
#pragma once

#include <memory>

#include "async/runtime.h"
#include "ingest/lake_access.h"

namespace strom::app {

// `options` are model::IngestJob::lake. A catalog is opened at its first use. The runtime outlives the
// result.
std::unique_ptr<ingest::LakeAccess> make_ingest_lake(async::Runtime& runtime, model::Properties options);

}  // namespace strom::app
