// The routes that write rows, delete rows and preview a file. Each spools its body. A thread loads a small
// text, and a child process anything else, so that a file cannot crash or stall the server; both run
// apps/cli/upload. Lives on: the HTTP loop.
// Written down in docs/reference/http-api.md.
#pragma once

#include "http/router.h"
#include "serve/host.h"
#include "serve/user_connections.h"

namespace strom::http {

// Adds those of both versions. The arguments outlive the router's last request.
void add_write_routes(Router& router, const serve::Host& host, async::EventLoop& loop,
                      serve::UserConnections& writers);

}  // namespace strom::http
