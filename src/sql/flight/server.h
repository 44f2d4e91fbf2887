// The Arrow Flight SQL endpoint. It keeps no state between calls except login tokens: a handle or a ticket
// holds its statement, and each statement runs in a query worker. Calls are served on gRPC's threads.
// docs/reference/sql.md is the manual.
#pragma once

#include <functional>
#include <string>

#include "rpc/client_security.h"
#include "scan/source.h"
#include "serve/workers/request.h"
#include "sql/flight/logins.h"

namespace strom::sql {

using ClusterWork = std::function<Status(const scan::Source&)>;

struct FlightOptions {
  std::string host;
  int port = 0;
  size_t max_queries = 4;  // at a time; others wait, up to the time limit
  int32_t max_message_bytes = 4 << 20;
  std::string version;                       // Strom's, for clients that ask.
  serve::WorkerRequest sandbox;              // all but the SQL text and the login; `write` also allows ingest
  std::vector<async::Address> servers = {};  // those of `sandbox`
  rpc::ClientSecurity cluster = {};          // how queries connect, except for the user
  VerifyLogin verify_login = nullptr;        // if set, every call needs a login
  // Runs the work with a new connection of that user.
  std::function<Status(const client::BasicCredentials&, const ClusterWork&)> with_cluster = nullptr;
  std::string certificate = {};  // PEM; if set, the listener uses TLS
  std::string key = {};
};

// Calls `listening` with the port, then serves until the process ends. Returns only an error. The process
// must ignore SIGPIPE.
Status serve_flight(const FlightOptions& options, const std::function<void(int)>& listening);

}  // namespace strom::sql
