// ServerAccess: sets up the access control of one server process from its options, and owns the threads that
// check passwords and write the audit file. Lives on: the home shard; control() may be used on any thread.
#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "rpc/connection_host.h"
#include "server/access/access_store.h"
#include "server/core/context.h"

namespace strom::server {

class ServerAccess {
 public:
  // `runtime` and `options` outlive it. kInvalidConfig for security options that cannot work.
  static Result<std::unique_ptr<ServerAccess>> open(async::Runtime& runtime, const Options& options,
                                                    bool standalone, const MetricScope& metrics);

  auth::AccessControl& control() { return *control_; }
  // Whether users and ACLs have to follow the metadata store.
  bool is_secured() const { return control_->requires_login() || control_->authorizes(); }

  // Makes a shard's connections log in and its requests pass the guard. For each shard, before it serves.
  void protect(rpc::ConnectionHost& host, rpc::Dispatcher& dispatcher, Services& services,
               size_t max_connections);
  // After all shards are protected. `store` outlives the last use of the result.
  AccessStore& open_store(metastore::Metastore& store);

 private:
  ServerAccess(async::Runtime& runtime, const Options& options) : runtime_(runtime), options_(options) {}
  Result<auth::AuditLog::Sink> open_audit_file(const std::string& path);

  async::Runtime& runtime_;
  const Options& options_;
  auth::Passwords admin_;
  std::vector<rpc::ConnectionHost*> hosts_;
  std::atomic<size_t> queued_audit_events_ = 0;
  std::unique_ptr<auth::AccessControl> control_;
  std::unique_ptr<AccessStore> store_;
  // Destroyed first, in this order from the bottom: queued logins still run, and they write audit events.
  std::unique_ptr<async::Worker> audit_writer_;
  std::unique_ptr<async::Worker> login_worker_;
};

}  // namespace strom::server
