// The routes that write rows, delete rows and preview a file. Each spools its body and has a child process
// load it (apps/cli/upload), so that a file cannot crash or stall the server. Lives on: the HTTP loop.
// Written down in docs/reference/http-api.md.
#pragma once

#include "http/host.h"
#include "http/router.h"

namespace strom::http {

// `host` and `loop` outlive the router's last request.
void add_write_routes(Router& router, const Host& host, async::EventLoop& loop);

}  // namespace strom::http
