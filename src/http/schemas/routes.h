// The REST routes of the built-in schema registry (docs/reference/kafka.md). Lives on: the registry's
// loop.
#pragma once

#include "http/router.h"
#include "serve/host.h"

namespace strom::http::schemas {

// `router` is the registry's own. `host` and `loop` outlive it.
void add_routes(Router& router, const serve::Host& host, async::EventLoop& loop);

}  // namespace strom::http::schemas
