// STROM_PROMOTE and STROM_MIRROR_TARGET. docs/formats/pipelines.md describes the protocol.
#pragma once

#include "server/core/handlers.h"

namespace strom::server {

void serve_promotion_apis(rpc::Dispatcher& dispatcher, Services& services);

}  // namespace strom::server
