#include "server/groups/group_shard.h"

#include "base/display_text.h"
#include "kafka/group/group_rows.h"
#include "model/features.h"
#include "model/group_table.h"
#include "model/mirror.h"
#include "rpc/identity.h"
#include "rpc/proto/groups.pb.h"
#include "rpc/typed.h"
#include "server/cluster/peers.h"
#include "server/groups/replica_store.h"
#include "server/groups/restored_offsets.h"

namespace strom::server {

using async::Task;

namespace {

kafka::GroupLimits group_limits_of(const Options& options) {
  const Millis session = options.get(option::kGroupConsumerSessionTimeout);
  const Millis interval = options.get(option::kGroupConsumerHeartbeatInterval);
  return {.min_session_timeout = options.get(option::kGroupMinSessionTimeout),
          .max_session_timeout = options.get(option::kGroupMaxSessionTimeout),
          .initial_rebalance_delay = options.get(option::kGroupInitialRebalanceDelay),
          .offset_retention = options.get(option::kGroupOffsetRetention),
          .max_members = static_cast<size_t>(options.get(option::kGroupMaxMembers)),
          .max_bytes = static_cast<size_t>(options.get(option::kGroupMemoryPerBucket).bytes),
          .consumer_session_timeout = session,
          .consumer_heartbeat_interval = std::min(interval, session / 3)};
}

}  // namespace

Status validate_group_id(std::string_view group, bool allows_empty) {
  if (kafka::is_valid_group_id(group) && (allows_empty || !group.empty())) return {};
  return make_error(ErrorCode::kInvalidConfig, "invalid group ID '{}': expected 1 to {} bytes of UTF-8",
                    excerpt(group), kafka::kMaxGroupIdBytes);
}

GroupShard::GroupShard(Services& services, const Options& options, Peers& peers, const rpc::Dispatcher& fluss)
    : services(services),
      scope(services.loop()),
      limits_(group_limits_of(options)),
      new_table_buckets_(options.get(option::kGroupBuckets)),
      peers_(peers),
      own_process_(fluss, {.peer = "this process",
                           .listener = options.get(option::kInternalListenerName),
                           .session = {.internal = true},
                           .client_software = std::string(rpc::kMemberSoftware)}),
      table_(services, {.path = model::group_table_path(),
                        .logger = "groups",
                        .contents = "consumer groups",
                        .create = [this](async::Deadline deadline) { return create_table(deadline); }}) {}

Result<GroupLocation> GroupShard::locate(std::string_view group) const {
  const MetadataCache::Table* groups = STROM_TRY(table_.get());
  return locate(kafka::bucket_of_group(group, groups->info->bucket_count));
}

Task<Status> GroupShard::create_table(async::Deadline deadline) {
  proto::CreateGroupTableRequest request;
  request.set_bucket_count(new_table_buckets_);
  STROM_CO_TRY(
      co_await rpc::call<rpc::ApiKey::kCreateGroupTable>(channel_to_coordinator(), request, deadline));
  co_return Status();
}

Task<Status> GroupShard::enable_consumer_protocol(async::Deadline deadline) {
  if (has_consumer_protocol_) co_return Status();
  // Once the feature is in use, members can join without an active coordinator.
  const auto node = co_await services.home([](Home& home) {
    return home.metastore.get(fmt::format("{}/{}", model::kFeaturesNode, model::feature::kConsumerProtocol));
  });
  if (!node.ok() || !node->has_value()) {
    proto::CreateGroupTableRequest request;
    request.set_bucket_count(new_table_buckets_);
    request.set_consumer_protocol(true);
    const auto response = STROM_CO_TRY(
        co_await rpc::call<rpc::ApiKey::kCreateGroupTable>(channel_to_coordinator(), request, deadline));
    if (!response.consumer_protocol()) {
      co_return make_error(ErrorCode::kUnsupportedVersion,
                           "the active coordinator does not support the feature {}; finish the upgrade",
                           model::feature::kConsumerProtocol);
    }
  }
  has_consumer_protocol_ = true;
  co_return Status();
}

Task<Status> GroupShard::admit_group_id(const std::string& group, async::Deadline deadline) {
  return kafka::is_valid_group_name(group) ? async::ready(Status()) : enable_consumer_protocol(deadline);
}

rpc::Channel& GroupShard::channel_to_coordinator() {
  rpc::Channel* remote = services.tablet().coordinator;
  return remote != nullptr ? *remote : own_process_;
}

rpc::Channel& GroupShard::channel_to(model::ServerId server) {
  return server == services.facts().server ? own_process_ : peers_.tablet_server(server);
}

void GroupShard::submit(const model::TableBucket& bucket, GroupRequest request) {
  if (scope.stopping()) return request.release(Services::stopping());
  const auto running = coordinators_.find(bucket);
  if (running != coordinators_.end() && !running->second->is_finished())
    return running->second->submit(std::move(request));
  std::erase_if(coordinators_, [](const auto& entry) { return entry.second->is_finished(); });
  const TabletShard& tablet = services.tablet();
  auto replica = tablet.replicas.find(bucket);
  if (!replica.ok()) return request.release(std::move(replica).error());
  if (!(*replica)->is_leader()) {
    return request.release(
        make_error(ErrorCode::kNotLeaderOrFollower, "this server does not coordinate the group; retry"));
  }
  const auto may_exist = [&tablet](const model::TableBucket& committed) {
    return !tablet.has_roles || tablet.metadata.knows(committed);
  };
  const auto is_mirrored = [&tablet](model::TableId id) {
    const MetadataCache::Table* table = tablet.metadata.find(id);
    return table != nullptr ? model::mirror_of(table->info->properties).has_value() : !tablet.has_roles;
  };
  auto store = make_replica_store(*replica, may_exist);
  if ((*replica)->state().loss_epoch >= model::LeaderEpoch(0))  // Every restore begins a loss epoch.
    store = with_clamped_offsets(std::move(store), *this, bucket.bucket);
  auto& coordinator = coordinators_[bucket];
  coordinator = std::make_unique<GroupCoordinator>(scope, services.runtime().clock(), bucket.bucket,
                                                   std::move(store), limits_, topics, is_mirrored);
  scope.spawn(coordinator->run());
  coordinator->submit(std::move(request));
}

}  // namespace strom::server
