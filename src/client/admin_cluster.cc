#include <algorithm>

#include "client/admin.h"
#include "client/call.h"
#include "client/election.h"
#include "rpc/bucket_messages.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/metadata.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using rpc::ApiKey;

namespace {

template <class Numbers>
std::vector<model::ServerId> servers_of(const Numbers& numbers) {
  return {numbers.begin(), numbers.end()};
}

void add_move(model::TableId table, const proto::PbRebalanceProgressForBucket& from, RebalanceProgress& to) {
  const auto& plan = from.rebalance_plan();
  const model::TableBucket bucket = rpc::table_bucket(table, plan);
  to.moves[bucket] = static_cast<model::RebalanceStatus>(from.rebalance_status());
  model::BucketMove& move = to.rebalance.moves[bucket];
  if (plan.has_original_leader()) move.old_leader = model::ServerId(plan.original_leader());
  if (plan.has_new_leader()) move.new_leader = model::ServerId(plan.new_leader());
  move.old_replicas = servers_of(plan.original_replicas());
  move.new_replicas = servers_of(plan.new_replicas());
}

template <class Request>
Request tag_request(const std::vector<model::ServerId>& servers, model::ServerTag tag) {
  Request request;
  for (const model::ServerId server : servers) request.add_server_ids(server.value);
  request.set_server_tag(static_cast<int32_t>(tag));
  return request;
}

}  // namespace

Task<Result<ClusterServers>> Admin::servers(Deadline deadline) {
  // Also while the cluster has no tablet server.
  const Channel channel = STROM_CO_TRY(co_await connection_.metadata().any_server(deadline));
  const auto response = STROM_CO_TRY(co_await rpc::call<ApiKey::kGetMetadata>(*channel, {}, deadline));
  ClusterServers servers;
  if (response.has_coordinator_server())
    servers.coordinator =
        async::Address{response.coordinator_server().host(), response.coordinator_server().port()};
  for (const auto& node : response.tablet_servers()) {
    servers.tablet_servers.push_back({model::ServerId(node.node_id()),
                                      {node.host(), node.port()},
                                      node.has_rack() ? std::optional(node.rack()) : std::nullopt});
  }
  std::ranges::sort(servers.tablet_servers, {}, [](const ServerNode& server) { return server.id.value; });
  co_return servers;
}

Task<Result<ClusterHealth>> Admin::health(Deadline deadline) {
  const auto response = STROM_CO_TRY(
      co_await ask_coordinator<ApiKey::kGetClusterHealth>(connection_, {}, Repeat::kAlways, deadline));
  const bool known =
      response.status() >= 0 && response.status() < static_cast<int32_t>(ClusterStatus::kUnknown);
  co_return ClusterHealth{known ? static_cast<ClusterStatus>(response.status()) : ClusterStatus::kUnknown,
                          response.num_replicas(), response.in_sync_replicas(),
                          response.num_leader_replicas(), response.active_leader_replicas()};
}

Task<Result<std::vector<ClusterOption>>> Admin::options(Deadline deadline) {
  const auto response = STROM_CO_TRY(
      co_await ask_coordinator<ApiKey::kDescribeClusterConfigs>(connection_, {}, Repeat::kAlways, deadline));
  std::vector<ClusterOption> options;
  for (const auto& config : response.configs()) {
    ClusterOption& option = options.emplace_back(
        ClusterOption{config.config_key(), std::nullopt, config.config_source() == "DYNAMIC_SERVER_CONFIG"});
    if (config.has_config_value()) option.value = config.config_value();
  }
  std::ranges::sort(options, {}, &ClusterOption::key);
  co_return options;
}

Task<Status> Admin::alter_options(std::vector<PropertyChange> changes, Deadline deadline) {
  constexpr int32_t kSet = 0;
  constexpr int32_t kDelete = 1;
  proto::AlterClusterConfigsRequest request;
  for (const PropertyChange& change : changes) {
    auto* added = request.add_alter_configs();
    added->set_config_key(change.key);
    if (change.value) added->set_config_value(*change.value);
    added->set_op_type(change.value ? kSet : kDelete);
  }
  co_return co_await order<ApiKey::kAlterClusterConfigs>(connection_, std::move(request), Repeat::kAlways,
                                                         deadline);
}

Task<Result<std::string>> Admin::start_rebalance(std::vector<RebalanceGoal> goals, Deadline deadline) {
  proto::RebalanceRequest request;
  for (const RebalanceGoal goal : goals) request.add_goals(static_cast<int32_t>(goal));
  const auto response = STROM_CO_TRY(co_await ask_coordinator<ApiKey::kRebalance>(
      connection_, std::move(request), Repeat::kUnlessSent, deadline));
  co_return response.rebalance_id();
}

Task<Result<std::optional<RebalanceProgress>>> Admin::rebalance(Deadline deadline) {
  const auto response = STROM_CO_TRY(
      co_await ask_coordinator<ApiKey::kListRebalanceProgress>(connection_, {}, Repeat::kAlways, deadline));
  if (response.rebalance_id().empty()) co_return std::nullopt;
  RebalanceProgress progress;
  progress.rebalance.id = response.rebalance_id();
  progress.rebalance.status = static_cast<model::RebalanceStatus>(response.rebalance_status());
  for (const auto& table : response.table_progress()) {
    for (const auto& bucket : table.buckets_progress())
      add_move(model::TableId(table.table_id()), bucket, progress);
  }
  co_return progress;
}

Task<Status> Admin::cancel_rebalance(std::string id, Deadline deadline) {
  proto::CancelRebalanceRequest request;
  request.set_rebalance_id(id);
  co_return co_await order<ApiKey::kCancelRebalance>(connection_, std::move(request), Repeat::kAlways,
                                                     deadline);
}

Task<Status> Admin::tag_servers(std::vector<model::ServerId> servers, model::ServerTag tag,
                                Deadline deadline) {
  co_return co_await order<ApiKey::kAddServerTag>(
      connection_, tag_request<proto::AddServerTagRequest>(servers, tag), Repeat::kAlways, deadline);
}

Task<Status> Admin::untag_servers(std::vector<model::ServerId> servers, model::ServerTag tag,
                                  Deadline deadline) {
  co_return co_await order<ApiKey::kRemoveServerTag>(
      connection_, tag_request<proto::RemoveServerTagRequest>(servers, tag), Repeat::kAlways, deadline);
}

Task<Result<model::ServerId>> Admin::elect_leader(model::TableBucket bucket, ElectLeader options,
                                                  Deadline deadline) {
  co_return STROM_CO_TRY(co_await elect(connection_, bucket, options, deadline)).leader;
}

}  // namespace strom::client
