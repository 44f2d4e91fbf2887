// The checks that precede every route that changes rows, tables or the cluster. Written down in
// docs/reference/http-api.md. Any thread.
#pragma once

#include <optional>

#include "http/message.h"
#include "serve/host.h"

namespace strom::http {

// Returns 403 unless strom.http.writes is set, and 415 for a request that a browser would send to another
// site without a CORS preflight. This server grants no preflight, so another site's page cannot write even
// if a proxy removes the headers that the gate checks. The method is neither GET nor HEAD.
std::optional<Response> refuse_write(const serve::Host& host, const Request& request);

}  // namespace strom::http
