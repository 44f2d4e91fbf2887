// Host: what the HTTP and PostgreSQL listeners know about the server process that they run in. Any thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "admin/embedded_upload.h"
#include "async/runtime.h"
#include "async/task.h"
#include "base/metrics.h"
#include "base/options.h"
#include "catalog/table_site.h"
#include "model/endpoint.h"
#include "model/ids.h"
#include "model/table_bucket.h"
#include "model/table_info.h"
#include "rpc/client_security.h"

namespace strom::rpc {
class Activities;
struct ConnectionInfo;
}  // namespace strom::rpc

namespace strom::auth {
class AccessControl;
}  // namespace strom::auth

namespace strom::serve {

class WorkerPool;

// The references outlive the listeners.
struct Host {
  async::Runtime& runtime;
  const Options& options;
  const MetricRegistry& metrics;
  auth::AccessControl& access;
  rpc::ClientSecurity login;                  // of this server, for the internal listener
  std::shared_ptr<tls::Context> certificate;  // null if the server has none
  std::string version;
  bool coordinator = false;
  std::optional<model::ServerId> tablet_server;
  std::vector<model::Endpoint> endpoints;  // as advertised, in the order of bind.listeners
  uint64_t memory_bytes = 0;               // available to the process
  std::function<Status()> health;
  // `options` with the cluster's dynamic configuration. The argument is the caller's loop.
  std::function<async::Task<Result<Options>>(async::EventLoop&)> current_options;
  // Whether the cluster counts on this server. The argument is the caller's loop.
  std::function<async::Task<Status>(async::EventLoop&)> membership;
  // Where these options put an Iceberg table of the server's own warehouse.
  std::function<Result<catalog::TableSite>(const Options&, const model::TableInfo&)> iceberg_site;
  // Receives the outcome of the catalog's last call to the warehouse's STS, and the current time.
  std::function<void(Status, async::Instant)> report_sts;
  // Returns a number that grows with each change of a table, partition or ACL. It is null on a pure
  // coordinator.
  std::function<uint64_t()> metadata_version = nullptr;
  std::shared_ptr<rpc::Activities> activities = nullptr;
  // Runs the general queries of every listener; see serve/worker_request.h.
  std::shared_ptr<WorkerPool> workers = nullptr;
  // Loads a small upload on the calling thread, and blocks. Returns the body of the response, or nothing if
  // the file needs a child process.
  std::function<std::optional<std::string>(const admin::EmbeddedUpload&)> load_upload = nullptr;
  // This is server::Server::look_up(), or null on a pure coordinator.
  std::function<async::Task<Result<Slice>>(async::EventLoop&, std::shared_ptr<const rpc::ConnectionInfo>,
                                           model::TableBucket, Slice)>
      look_up = nullptr;

  bool standalone() const { return coordinator && tablet_server; }
  // These are addresses of the internal listener, the only one that is known to be reachable from every
  // server.
  async::Address advertised_address() const;
  async::Address local_address() const;
  // Where a child process reaches that listener. With TLS, it is the advertised address, which the
  // certificate names.
  async::Address child_bootstrap_address() const {
    return login.uses_tls() ? advertised_address() : local_address();
  }
};

}  // namespace strom::serve
