// QueryWorker: what `strom-lake query` keeps between the requests of its user: the DuckDB instance, the
// connection to the cluster, and the lake's caches. It lives until the process exits. Lives on: the main
// thread.
#pragma once

#include <optional>

#include "async/system_runtime.h"
#include "objectstore/token_file_systems.h"
#include "query_limits.h"
#include "query_output.h"
#include "scan/source.h"

namespace strom::app {

class QueryWorker {
 public:
  explicit QueryWorker(QueryLimits& limits) : limits_(limits) {}

  // Runs the request in its format. `out` must live until end_request() has returned.
  Status respond(const serve::WorkerRequest& request, const std::string& parameters, QueryOutput& out);
  // Discards the state of the request. After an error, the process must exit.
  Status end_request();

 private:
  Status connect(const serve::WorkerRequest& request, rpc::ClientSecurity login);
  bool refresh_connection();
  void set_source(const serve::WorkerRequest& request, model::Properties settings, QueryOutput& out);

  QueryLimits& limits_;
  std::optional<std::string> principal_;
  async::SystemRuntime runtime_{{.shards = 1, .pool_threads = 1}};
  objectstore::TokenFileSystems file_systems_;
  std::unique_ptr<client::Connection> connection_;
  std::string server_;  // These two are those of the connection's request.
  model::Properties options_;
  std::optional<scan::Source> source_;  // It is replaced in place, because the engine refers to it.
  std::unique_ptr<sql::SqlEngine> engine_;
};

}  // namespace strom::app
