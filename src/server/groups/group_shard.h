// GroupShard: the group coordinators of one shard, and what that shard's handlers need to find a group's
// coordinator. It costs nothing until the first group is used. Lives on: one shard of a tablet server.
#pragma once

#include "base/options.h"
#include "rpc/in_process_channel.h"
#include "server/core/context.h"
#include "server/groups/group_coordinator.h"
#include "server/groups/internal_table.h"

namespace strom::server {

class GroupMetrics;
class Peers;

using GroupLocation = CoordinatorLocation;

class GroupShard {
 public:
  // All references outlive it. `fluss` is the shard's dispatcher.
  GroupShard(Services& services, const Options& options, Peers& peers, const rpc::Dispatcher& fluss);

  // These are described in InternalTable. `group` is a valid ID.
  Result<const MetadataCache::Table*> table() const { return table_.find(); }
  async::Task<Result<bool>> table_exists() const { return table_.exists(); }
  Result<GroupLocation> locate(std::string_view group) const;
  Result<GroupLocation> locate(model::BucketId bucket) const { return table_.locate(bucket); }
  std::vector<model::TableBucket> led_buckets() const { return table_.led_buckets(); }
  async::Task<Status> ensure_table(async::Deadline deadline) { return table_.ensure(deadline); }
  // Enables the feature `consumer-protocol` unless it is. kUnsupportedVersion during a rolling upgrade; the
  // other errors are temporary.
  async::Task<Status> enable_consumer_protocol(async::Deadline deadline);
  // The same if older releases cannot store the group's ID. Call it before anything that may create a group.
  async::Task<Status> admit_group_id(const std::string& group, async::Deadline deadline);
  const kafka::GroupLimits& limits() const { return limits_; }
  // Returns an internal channel to a tablet server, which may be this one.
  rpc::Channel& channel_to(model::ServerId server);
  // The same to the active coordinator.
  rpc::Channel& channel_to_coordinator();

  // `bucket` belongs to this shard. Starts its coordinator if there is none.
  void submit(const model::TableBucket& bucket, GroupRequest request);

  Services& services;
  async::TaskScope scope;
  std::shared_ptr<GroupMetrics> metrics;  // on the home shard
  kafka::TopicLookup topics;              // set before requests come, if the server has a Kafka listener

 private:
  async::Task<Status> create_table(async::Deadline deadline);

  const kafka::GroupLimits limits_;
  const int32_t new_table_buckets_;
  Peers& peers_;
  rpc::InProcessChannel own_process_;
  std::map<model::TableBucket, std::unique_ptr<GroupCoordinator>> coordinators_;
  InternalTable table_;
  bool has_consumer_protocol_ = false;
};

// kInvalidConfig. Kafka's clients may use the empty ID, but in a scan or a reset it is a slip.
Status validate_group_id(std::string_view group, bool allows_empty = true);

}  // namespace strom::server
