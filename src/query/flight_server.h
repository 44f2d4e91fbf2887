// The Arrow Flight SQL endpoint. It keeps no state between calls: a ticket is the command itself, and each
// query runs in a sandbox process. Calls are served on gRPC's threads.
#pragma once

#include <functional>
#include <string>

#include "query/sandbox_protocol.h"

namespace strom::query {

struct FlightOptions {
  std::string host;
  int port = 0;
  size_t max_queries = 4;  // at a time; others wait, up to the time limit
  SandboxRequest sandbox;  // all but the SQL text
};

// Calls `listening` with the port, then serves until the process ends. Returns only an error.
Status serve_flight(const FlightOptions& options, const std::function<void(int)>& listening);

}  // namespace strom::query
