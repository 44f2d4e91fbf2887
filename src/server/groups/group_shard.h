// GroupShard: the group coordinators of one shard, and what that shard's handlers need to find a group's
// coordinator. It costs nothing until the first group is used. Lives on: one shard of a tablet server.
#pragma once

#include "async/turns.h"
#include "base/options.h"
#include "rpc/in_process_channel.h"
#include "server/core/context.h"
#include "server/groups/group_coordinator.h"

namespace strom::server {

class GroupMetrics;
class Peers;

// A bucket of the internal table, and the server that coordinates its groups.
struct GroupLocation {
  model::TableBucket bucket;
  model::ServerId server;
};

class GroupShard {
 public:
  // All references outlive it. `fluss` is the shard's dispatcher.
  GroupShard(Services& services, const Options& options, Peers& peers, const rpc::Dispatcher& fluss);

  // Returns the internal table, or null if this shard knows of none. kLeaderNotAvailable until the shard has
  // the cluster's metadata, because a table that seems to be missing would hide committed offsets.
  Result<const MetadataCache::Table*> table() const;
  // kLeaderNotAvailable if the table is missing, or the bucket has no leader. `group` is a valid name.
  Result<GroupLocation> locate(std::string_view group) const;
  Result<GroupLocation> locate(model::BucketId bucket) const;
  // Returns the buckets of the table that this server leads, on all shards.
  std::vector<model::TableBucket> led_buckets() const;
  // Creates the table unless this shard knows it. Errors of CREATE_TABLE, the feature gate and rpc::Channel.
  async::Task<Status> ensure_table(async::Deadline deadline);
  // Returns an internal channel to a tablet server, which may be this one.
  rpc::Channel& channel_to(model::ServerId server);

  // `bucket` belongs to this shard. Starts its coordinator if there is none.
  void submit(const model::TableBucket& bucket, GroupRequest request);

  Services& services;
  async::TaskScope scope;
  std::shared_ptr<GroupMetrics> metrics;  // on the home shard

 private:
  const kafka::GroupLimits limits_;
  const int32_t new_table_buckets_;
  Peers& peers_;
  rpc::InProcessChannel own_process_;
  std::map<model::TableBucket, std::unique_ptr<GroupCoordinator>> coordinators_;
  async::Turns creation_;
  Status last_creation_;
  async::Instant next_creation_{0};
  LogGate creation_log_;
};

// kInvalidConfig.
Status validate_group_id(std::string_view group);

}  // namespace strom::server
