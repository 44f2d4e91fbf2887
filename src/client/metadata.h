// Metadata: what a client knows about the cluster: its servers, and which of them leads each bucket. Asked
// for when it is needed, and again after somebody found it to be wrong. Lives on: the connection's loop.
// Upstream counterpart: client/metadata/MetadataUpdater, cluster/Cluster.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "model/table_bucket.h"
#include "model/table_path.h"
#include "rpc/channel_pool.h"

namespace strom::client {

using rpc::ChannelPool;
using Channel = rpc::SharedChannel;

// The buckets of a table without partitions, or of one partition.
struct Placement {
  struct Replicas {
    std::vector<model::ServerId> assigned;
    std::vector<model::ServerId> isr;  // empty if the server does not report it
  };

  model::TableId table;
  std::optional<model::PartitionId> partition;
  std::vector<std::optional<model::ServerId>> leaders;  // by bucket; nothing: there is none at the moment
  std::vector<Replicas> replicas = {};                  // by bucket

  int32_t bucket_count() const { return static_cast<int32_t>(leaders.size()); }
  model::TableBucket bucket(model::BucketId id) const { return {table, partition, id}; }
  std::optional<model::ServerId> leader(model::BucketId id) const {
    return id.value >= 0 && id.value < bucket_count() ? leaders[static_cast<size_t>(id.value)] : std::nullopt;
  }
};

class Metadata {
 public:
  // `bootstrap` are addresses of any servers of the cluster, at least one.
  Metadata(ChannelPool& channels, async::EventLoop& loop, std::vector<async::Address> bootstrap)
      : channels_(channels), bootstrap_(std::move(bootstrap)), asked_(loop), scope_(loop) {}
  // Before the channels are closed.
  async::Task<void> close() { return scope_.stop(); }

  // One request to a server that can be reached; no retry. kTableNotExist, kPartitionNotExists;
  // kPartitionSpecInvalid for a partitioned table without a partition's name: it has no buckets of its own;
  // kNetwork when no server can be reached.
  async::Task<Result<std::shared_ptr<const Placement>>> placement(model::PhysicalTablePath path,
                                                                  async::Deadline deadline);
  // The same of the table with this id: when the one that is known was dropped and created again since, the
  // servers are asked once more. kTableNotExist when they know another one by this name, too.
  async::Task<Result<std::shared_ptr<const Placement>>> placement(model::PhysicalTablePath path,
                                                                  model::TableId table,
                                                                  async::Deadline deadline);
  // The next placement() asks the servers.
  void forget(const model::PhysicalTablePath& path) { placements_.erase(path); }
  void forget_placements() { placements_.clear(); }

  // Asks for the servers of the cluster.
  async::Task<Status> refresh(async::Deadline deadline) { return ask(std::nullopt, deadline); }

  // kLeaderNotAvailable while the cluster has no coordinator, or no tablet server.
  async::Task<Result<Channel>> coordinator(async::Deadline deadline);
  async::Task<Result<Channel>> any_tablet_server(async::Deadline deadline);
  // Whoever can be reached.
  async::Task<Result<Channel>> any_server(async::Deadline deadline);
  async::Task<Result<Channel>> bootstrap_server(async::Deadline deadline) {
    return first_of(bootstrap_, deadline);
  }
  // After a failure: who is the coordinator is asked again.
  void forget_coordinator() { coordinator_.reset(); }
  // The server with this id, from a placement. kLeaderNotAvailable when it is not known any more.
  async::Task<Result<Channel>> server(model::ServerId id, async::Deadline deadline);
  // The tablet servers and the coordinator of the last refresh, and then the bootstrap servers.
  std::vector<async::Address> known_servers() const;
  async::Task<Result<Channel>> server_at(async::Address address, async::Deadline deadline) {
    return first_of({std::move(address)}, deadline);
  }

 private:
  // Asks for the servers and, when there is a path, for its buckets.
  async::Task<Status> ask(std::optional<model::PhysicalTablePath> path, async::Deadline deadline);
  // The first of them that can be reached, beginning with another one each time.
  async::Task<Result<Channel>> first_of(std::vector<async::Address> candidates, async::Deadline deadline);
  std::vector<async::Address> servers() const;
  async::Task<Status> ask_on(Channel channel, std::optional<model::PhysicalTablePath> path,
                             async::Deadline deadline);

  // A server that hangs or is cut off keeps its connections open. While requests wait, this asks the other
  // servers about it, and fails the requests once it has left the cluster (metadata_stalls.cc).
  void watch_for_stalls();
  async::Task<void> fail_stalled_requests();
  async::Task<void> check_membership(std::vector<async::Address> silent);

  ChannelPool& channels_;
  std::vector<async::Address> bootstrap_;
  std::optional<async::Address> coordinator_;
  std::map<model::ServerId, async::Address> servers_;
  std::map<model::PhysicalTablePath, std::shared_ptr<const Placement>> placements_;
  size_t turn_ = 0;
  std::set<model::PhysicalTablePath> asking_;
  async::WaitList asked_;                 // a request for a placement has ended
  std::set<async::Address> ever_listed_;  // tablet servers
  bool watching_ = false;
  async::TaskScope scope_;
};

}  // namespace strom::client
