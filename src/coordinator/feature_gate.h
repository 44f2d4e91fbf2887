// The feature gate keeps a server of an older release from misreading what a newer one has created. Call it
// before the event that first uses a feature:
//     STROM_CO_TRY(co_await require_feature(*coordinator, model::feature::kPeerIdentity));
// Lives on: the coordinator's loop. Format: docs/formats/features.md.
#pragma once

#include <string_view>

#include "coordinator/coordinator.h"
#include "model/features.h"

namespace strom::coordinator {

// Succeeds once `feature` is recorded as used, which cannot be undone. From then on, a server without it gets
// no role and does not start. `feature` is one of model::supported_features(), and outlives the call.
// kUnsupportedVersion, without changing anything: a coordinator, a registered tablet server or a holder of
// replicas does not list it. kNotCoordinatorLeader.
async::Task<Status> require_feature(Coordinator& coordinator, std::string_view feature);
// Fails as require_feature() would now, but records nothing.
async::Task<Status> check_feature(Coordinator& coordinator, std::string_view feature);

}  // namespace strom::coordinator
