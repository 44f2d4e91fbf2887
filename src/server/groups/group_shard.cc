#include "server/groups/group_shard.h"

#include "base/display_text.h"
#include "base/logging.h"
#include "kafka/group/group_rows.h"
#include "model/group_table.h"
#include "rpc/identity.h"
#include "rpc/proto/groups.pb.h"
#include "rpc/typed.h"
#include "server/cluster/peers.h"
#include "server/groups/replica_store.h"
#include "server/groups/restored_offsets.h"

namespace strom::server {

using async::Task;

namespace {

// Clients that start together share one request to the coordinator, and its outcome.
constexpr async::Duration kTableCreationInterval = std::chrono::milliseconds(250);
constexpr async::Duration kTableCreationTimeout = std::chrono::seconds(10);

kafka::GroupLimits group_limits_of(const Options& options) {
  return {.min_session_timeout = options.get(option::kGroupMinSessionTimeout),
          .max_session_timeout = options.get(option::kGroupMaxSessionTimeout),
          .initial_rebalance_delay = options.get(option::kGroupInitialRebalanceDelay),
          .offset_retention = options.get(option::kGroupOffsetRetention),
          .max_members = static_cast<size_t>(options.get(option::kGroupMaxMembers)),
          .max_bytes = static_cast<size_t>(options.get(option::kGroupMemoryPerBucket).bytes)};
}

Error group_table_not_ready() {
  return make_error(ErrorCode::kLeaderNotAvailable, "the table {} is not ready; retry",
                    model::group_table_path());
}

}  // namespace

Status validate_group_id(std::string_view group) {
  if (kafka::is_valid_group_name(group)) return {};
  return make_error(ErrorCode::kInvalidConfig, "invalid group ID '{}': expected 1 to {} bytes of UTF-8",
                    excerpt(group), kafka::kMaxGroupNameBytes);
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
      creation_(services.loop()) {}

Result<const MetadataCache::Table*> GroupShard::table() const {
  if (!services.tablet().has_roles)
    return make_error(ErrorCode::kLeaderNotAvailable, "this server has not received its metadata yet; retry");
  return services.metadata().find(model::group_table_path());
}

Result<GroupLocation> GroupShard::locate(std::string_view group) const {
  const MetadataCache::Table* groups = STROM_TRY(table());
  if (groups == nullptr) return group_table_not_ready();
  return locate(kafka::bucket_of_group(group, groups->info->bucket_count));
}

Result<GroupLocation> GroupShard::locate(model::BucketId bucket) const {
  const MetadataCache::Table* groups = STROM_TRY(table());
  if (groups == nullptr) return group_table_not_ready();
  const auto found = groups->buckets.find(bucket);
  if (found == groups->buckets.end() || !found->second.leader) {
    return make_error(ErrorCode::kLeaderNotAvailable,
                      "bucket {} of {} has no leader, so its groups have no coordinator; retry", bucket,
                      model::group_table_path());
  }
  return GroupLocation{{groups->info->table_id, std::nullopt, bucket}, *found->second.leader};
}

std::vector<model::TableBucket> GroupShard::led_buckets() const {
  std::vector<model::TableBucket> led;
  const MetadataCache::Table* groups = services.metadata().find(model::group_table_path());
  if (groups == nullptr) return led;
  for (const auto& [id, bucket] : groups->buckets) {
    if (bucket.leader == services.facts().server) led.push_back({groups->info->table_id, std::nullopt, id});
  }
  return led;
}

Task<Status> GroupShard::ensure_table(async::Deadline deadline) {
  if (STROM_CO_TRY(table()) != nullptr) co_return Status();
  const auto turn = co_await creation_.next();
  async::EventLoop& loop = services.loop();
  if (STROM_CO_TRY(table()) != nullptr) co_return Status();
  if (loop.now() < next_creation_) co_return last_creation_;
  proto::CreateGroupTableRequest request;
  request.set_bucket_count(new_table_buckets_);
  rpc::Channel* remote = services.tablet().coordinator;
  const auto created = co_await rpc::call<rpc::ApiKey::kCreateGroupTable>(
      remote != nullptr ? *remote : own_process_, request,
      deadline.earlier(loop.now() + kTableCreationTimeout));
  next_creation_ = loop.now() + kTableCreationInterval;
  last_creation_ = Status();
  if (created.ok()) co_return Status();
  last_creation_ = in_context(created.error(), "failed to create the table {} for consumer groups",
                              model::group_table_path());
  if (creation_log_.open(loop.now().ns))
    log_warn("groups", "failed to create the table of consumer groups reason={}", created.error().message);
  co_return last_creation_;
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
  auto store = make_replica_store(*replica, may_exist);
  if ((*replica)->state().loss_epoch >= model::LeaderEpoch(0))  // Every restore begins a loss epoch.
    store = with_clamped_offsets(std::move(store), *this, bucket.bucket);
  auto& coordinator = coordinators_[bucket];
  coordinator = std::make_unique<GroupCoordinator>(scope, services.runtime().clock(), bucket.bucket,
                                                   std::move(store), limits_);
  scope.spawn(coordinator->run());
  coordinator->submit(std::move(request));
}

}  // namespace strom::server
