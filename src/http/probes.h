// The routes of monitoring systems: /metrics, /health and /ready. They accept any Host header. Lives on: the
// HTTP loop.
#pragma once

#include "http/router.h"
#include "serve/host.h"

namespace strom::http {

// `host` and `loop` outlive the router's last request.
void add_probe_routes(Router& router, const serve::Host& host, async::EventLoop& loop);

}  // namespace strom::http
