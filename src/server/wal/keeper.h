// WalKeeper: what the active coordinator does for diskless tables. It admits them, updates their tails,
// deletes the objects of streams that no tail names, and moves buckets back after a failover. Lives on: the
// home shard, for one term. Rationale: docs/decisions/0075-diskless-tables.md.
#pragma once

#include "rpc/dispatcher.h"
#include "server/core/context.h"

namespace strom::proto {
class UpdateWalTailsRequest;
class UpdateWalTailsResponse;
}  // namespace strom::proto

namespace strom::server {

class WalKeeper {
 public:
  // All outlive it.
  WalKeeper(const Services& home, coordinator::Coordinator& coordinator, backup::Backup& backup);
  // To be called once the coordinator has started.
  void start() { scope_.spawn(await_first_use()); }
  async::Task<void> stop() { return scope_.stop(); }

  // Enables diskless tables, unless the request is invalid or remote storage cannot hold them.
  async::Task<Status> admit(coordinator::CreateTable event);
  async::Task<Result<proto::UpdateWalTailsResponse>> update(proto::UpdateWalTailsRequest request);

 private:
  Status check_one_host() const;
  async::Task<Status> check_shared(std::string stream);
  async::Task<void> await_first_use();
  async::Task<void> keep_sweeping();
  async::Task<Status> sweep();
  async::Task<Status> sweep_stream(std::string name);
  async::Task<void> return_buckets();

  const Services& home_;
  coordinator::Coordinator& coordinator_;
  backup::Backup& backup_;
  fs::FileSystem& files_;         // it deletes at once
  std::set<std::string> shared_;  // streams that this coordinator has seen
  std::set<std::string> swept_;   // streams that have not been used since
  async::TaskScope scope_;
};

// Serves STROM_UPDATE_WAL_TAILS.
void serve_wal_tails(rpc::Dispatcher& dispatcher, Services& services);

}  // namespace strom::server
