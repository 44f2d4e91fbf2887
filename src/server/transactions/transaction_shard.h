// TransactionShard: the transaction coordinators of one shard, and what that shard's handlers need to find a
// transactional ID's coordinator. Lives on: one shard of a tablet server.
// Design: docs/decisions/0103-transaction-coordinator.md.
#pragma once

#include <atomic>

#include "base/metrics.h"
#include "base/options.h"
#include "rpc/channel.h"
#include "server/groups/coordinator_loop.h"
#include "server/groups/internal_table.h"

namespace strom::server {

class TransactionCoordinator;
struct TransactionRequest;

struct TransactionCounters {
  Counter commits;
  Counter aborts;
  Counter timeouts;
  Counter hanging_aborts;
};

class TransactionShard {
 public:
  // `services` outlives it, and has its GroupShard.
  TransactionShard(Services& services, const Options& options, const MetricScope& metrics);
  ~TransactionShard();

  // kLeaderNotAvailable if the table is missing, or the bucket has no leader. `id` is valid.
  Result<CoordinatorLocation> locate(std::string_view id) const;
  // Returns an internal channel to a tablet server, which may be this one.
  rpc::Channel& channel_to(model::ServerId server);
  // Follower fetches share that channel, whose server stops reading at a number of open requests. Requests
  // that wait for replication therefore take one of a few slots. kRequestTimeOut.
  async::Task<Result<Slice>> call_in_slot(model::ServerId server, rpc::ApiKey key, rpc::Payload request,
                                          async::Deadline deadline);

  // `bucket` belongs to this shard. Starts its coordinator if there is none.
  void submit(const model::TableBucket& bucket, TransactionRequest request);
  // These two run on the home shard, until the scope stops. The first starts the coordinators of the buckets
  // that this server comes to lead, so that they apply timeouts and finish transactions without a request.
  // The second sets `is_supported` on all shards.
  async::Task<void> watch_leaders();
  async::Task<void> watch_support();

  Services& services;
  async::TaskScope scope;
  InternalTable table;
  const TransactionCounters counters;
  const Millis max_timeout;
  const Millis hanging_after;
  // It is set once all servers have been seen to support transactions. Any thread.
  std::atomic<bool> is_supported = false;

 private:
  struct Slots {
    explicit Slots(async::EventLoop& loop) : freed(loop) {}
    size_t taken = 0;
    async::WaitList freed;
  };

  async::Task<Status> create_table(async::Deadline deadline);
  Result<TransactionCoordinator*> coordinator_of(const model::TableBucket& bucket);

  const int32_t new_table_buckets_;
  const Millis id_retention_;
  std::map<model::TableBucket, std::unique_ptr<TransactionCoordinator>> coordinators_;
  std::map<std::pair<model::ServerId, rpc::ApiKey>, Slots> slots_;
};

}  // namespace strom::server
