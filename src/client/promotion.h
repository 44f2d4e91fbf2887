// The requests that change who writes the target of a mirror. They go to the active coordinator, are retried
// until the deadline, and can be repeated. Lives on: the connection's loop. Usage:
// docs/reference/mirroring.md. Fluss has no counterpart.
#pragma once

#include "client/connection.h"
#include "model/promotion_request.h"

namespace strom::client {

// Returns after about a second, even if the targets are not promoted yet. kInvalidConfig if the pipeline or a
// target does not exist. A target that cannot be promoted is no error.
async::Task<Result<model::PromotionResult>> promote(Connection& connection, model::PromotionRequest request,
                                                    async::Deadline deadline);

// For workers.
async::Task<Status> change_mirror_target(Connection& connection, model::TargetChange change,
                                         async::Deadline deadline);

}  // namespace strom::client
