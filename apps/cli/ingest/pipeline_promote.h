// strom ingest promote: ends the mirroring of topics or tables, so that clients can write them.
#pragma once

#include "cli/ingest/pipeline_sync.h"
#include "cli/output/listing.h"
#include "model/promotion_request.h"

namespace strom::app {

// Without a total limit, it refuses as soon as the source is written. With one, it waits for that to end.
Status promote_targets(Session& session, model::PromotionRequest request, SyncLimits limits, Output output);

}  // namespace strom::app
