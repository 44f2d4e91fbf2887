#include "server/status/status_service.h"

#include "async/join.h"
#include "auth/access_control.h"
#include "coordinator/ingest/pipelines.h"
#include "server/backup/backup.h"
#include "server/cluster/server_tls.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"
#include "server/lake/lake_status.h"
#include "server/metadata/dynamic_options.h"
#include "server/metadata/metadata_reader.h"
#include "server/status/cluster_view.h"
#include "server/status/health.h"
#include "server/status/store_health.h"

namespace strom::server {

using async::Task;
using rpc::ApiKey;

namespace {

constexpr async::Duration kServerStatusTimeout = std::chrono::seconds(2);
constexpr async::Duration kForwardedStatusTimeout = 2 * kServerStatusTimeout;
constexpr async::Duration kHealthCheckInterval = std::chrono::seconds(10);

void merge_table_usage(const proto::PbTableUsage& part, proto::PbTableUsage& sum) {
  sum.set_table_id(part.table_id());
  sum.set_leaders(sum.leaders() + part.leaders());
  sum.set_rows(sum.rows() + part.rows());
  if (part.has_transactions()) sum.set_has_transactions(true);
  sum.set_local_log_bytes(sum.local_log_bytes() + part.local_log_bytes());
  sum.set_remote_log_bytes(sum.remote_log_bytes() + part.remote_log_bytes());
  sum.set_kv_bytes(sum.kv_bytes() + part.kv_bytes());
  sum.set_upload_backlog_bytes(sum.upload_backlog_bytes() + part.upload_backlog_bytes());
  if (part.has_upload_error()) sum.set_upload_error(part.upload_error());
  if (part.has_lake_pending_records())
    sum.set_lake_pending_records(sum.lake_pending_records() + part.lake_pending_records());
  sum.set_max_bucket_bytes(std::max(sum.max_bucket_bytes(), part.max_bucket_bytes()));
  sum.set_max_bucket_rows(std::max(sum.max_bucket_rows(), part.max_bucket_rows()));
  sum.set_bytes_in(sum.bytes_in() + part.bytes_in());
  sum.set_bytes_out(sum.bytes_out() + part.bytes_out());
  sum.set_rows_in(sum.rows_in() + part.rows_in());
  sum.set_rows_out(sum.rows_out() + part.rows_out());
  if (part.has_misrouted_keys()) sum.set_misrouted_keys(sum.misrouted_keys() + part.misrouted_keys());
  if (part.has_misrouted_lookups())
    sum.set_misrouted_lookups(sum.misrouted_lookups() + part.misrouted_lookups());
}

void set_listener_address(std::string_view listener, proto::PbClusterServer& server) {
  const auto endpoints = model::parse_endpoints(server.listeners());
  if (!endpoints.ok() || endpoints->empty()) return;
  const model::Endpoint* endpoint = model::find_endpoint(*endpoints, listener);
  if (endpoint == nullptr) endpoint = &endpoints->front();
  server.set_host(endpoint->host);
  server.set_port(endpoint->port);
}

template <class Request>
auto answer_at_home(Services& services, StatusService& status, Request request) {
  return services.home([&status, request = std::move(request)](Home&) { return status.answer(request); });
}

Task<Result<proto::GetClusterStatusResponse>> get_cluster_status(Services& services, StatusService& status,
                                                                 std::string listener,
                                                                 proto::GetClusterStatusRequest request) {
  auto response = STROM_CO_TRY(co_await answer_at_home(services, status, std::move(request)));
  for (proto::PbClusterServer& server : *response.mutable_servers()) set_listener_address(listener, server);
  if (response.has_coordinator()) set_listener_address(listener, *response.mutable_coordinator());
  co_return response;
}

}  // namespace

StatusService::StatusService(const Services& services, Home& home, const rpc::Dispatcher& dispatcher,
                             bool is_coordinator)
    : services_(services),
      home_(home),
      local_(services, home, is_coordinator),
      own_(dispatcher, {.peer = "this process", .session = {.internal = true}}),
      peers_(services.runtime().network(), services.loop(),
             services.facts().access->config().internal_listener,
             {.tablet_server = [this](model::ServerId server) { return endpoints_of(server); },
              .coordinator = [this] { return coordinator_; }},
             {.identity = *services.facts().identity,
              .security = services.facts().tls->peer_security(),
              .connect_timeout = kServerStatusTimeout}) {}

void StatusService::serve(rpc::Dispatcher& dispatcher, Services& services) {
  dispatcher.observe_handshakes([this, &services](const rpc::ConnectionInfo& connection,
                                                  std::string_view name, std::string_view version) {
    local_.clients().record(name, version, connection.peer, services.now());
  });
  rpc::serve<ApiKey::kGetClusterStatus>(
      dispatcher,
      [this, &services](const rpc::RequestContext& context, proto::GetClusterStatusRequest request) {
        return get_cluster_status(services, *this, context.connection->listener, std::move(request));
      });
  const auto handler = [this, &services](const rpc::RequestContext&, auto request) {
    return answer_at_home(services, *this, std::move(request));
  };
  rpc::serve<ApiKey::kGetServerStatus>(dispatcher, [this, &services](const rpc::RequestContext& context,
                                                                     proto::GetServerStatusRequest request) {
    return services.home([this, asked = std::move(request), caller = context.connection->peer](Home&) {
      return answer(asked, caller);
    });
  });
  rpc::serve<ApiKey::kGetTableStatus>(dispatcher, handler);
  rpc::serve<ApiKey::kGetBucketStatus>(dispatcher, handler);
}

// Valid until the next wait.
const coordinator::Coordinator* StatusService::active_coordinator() const {
  return home_.coordinator != nullptr && home_.coordinator->leads() ? home_.coordinator.get() : nullptr;
}

std::vector<model::Endpoint> StatusService::endpoints_of(model::ServerId server) const {
  const auto find = [server](const auto& servers) {
    const auto found = servers.find(server);
    return found == servers.end() ? std::vector<model::Endpoint>() : found->second.endpoints;
  };
  const coordinator::Coordinator* coordinator = active_coordinator();
  return coordinator != nullptr ? find(coordinator->state().servers) : find(services_.metadata().servers());
}

// A tablet server follows the active coordinator; a standby coordinator has to look it up.
Task<Result<std::vector<model::Endpoint>>> StatusService::locate_coordinator() {
  if (const auto& known = services_.metadata().coordinator()) co_return known->endpoints;
  if (!home_.metastore.connected())
    co_return make_error(ErrorCode::kNetwork, "the metadata store is unavailable");
  const auto active = STROM_CO_TRY(co_await read_coordinator(home_.metastore));
  if (!active) co_return make_error(ErrorCode::kNotCoordinatorLeader, "no coordinator is elected");
  co_return active->endpoints;
}

template <ApiKey Key>
StatusService::Reply<Key> StatusService::call(rpc::Channel& channel, Request<Key> request,
                                              async::Duration timeout) {
  return rpc::call<Key>(channel, std::move(request),
                        async::Deadline::after(services_.loop(), timeout, &stop_));
}

template <ApiKey Key>
StatusService::Reply<Key> StatusService::ask_server(model::ServerId server, Request<Key> request) {
  rpc::Channel& channel = server == services_.facts().server ? own_ : peers_.tablet_server(server);
  return call<Key>(channel, std::move(request), kServerStatusTimeout);
}

template <ApiKey Key>
StatusService::Reply<Key> StatusService::forward(Request<Key> request) {
  if (request.forwarded()) co_return no_coordinator();
  request.set_forwarded(true);
  coordinator_ = STROM_CO_TRY(co_await locate_coordinator());
  co_return co_await call<Key>(peers_.coordinator(), std::move(request), kForwardedStatusTimeout);
}

Task<std::vector<proto::GetReplicaStatusResponse>> StatusService::ask_replicas(
    ReplicaRequests requests, google::protobuf::RepeatedField<int32_t>& unreachable) {
  std::vector<Reply<ApiKey::kGetReplicaStatus>> calls;
  calls.reserve(requests.size());
  for (auto& [server, request] : requests)
    calls.push_back(ask_server<ApiKey::kGetReplicaStatus>(server, std::move(request)));
  auto replies = co_await async::when_all(services_.loop(), std::move(calls));
  std::vector<proto::GetReplicaStatusResponse> responses;
  auto asked = requests.begin();
  for (auto& reply : replies) {
    if (reply.ok())
      responses.push_back(*std::move(reply));
    else
      unreachable.Add(asked->first.value);
    ++asked;
  }
  co_return responses;
}

Task<proto::GetClusterStatusResponse> StatusService::coordinator_view(bool may_read_lake) {
  proto::GetClusterStatusResponse response = view_cluster(*active_coordinator());
  if (home_.salvage != nullptr)
    add_election_issues(active_coordinator()->state(), home_.salvage->waits(), response);
  response.set_standalone(services_.tablet_shards() > 0);
  proto::PbClusterServer& coordinator = *response.mutable_coordinator();
  coordinator.set_id(model::kNoServer.value);
  coordinator.set_state("live");
  coordinator.set_listeners(model::to_string(services_.facts().endpoints));
  if (!response.standalone()) {
    if (auto status = co_await local_.read(false); status.ok())
      *coordinator.mutable_status() = *std::move(status);
  }
  // This request reads the offsets files that are not cached, and so refreshes their errors.
  if (may_read_lake) (void)co_await ask_server<ApiKey::kLakeStatus>(services_.facts().server, {});
  add_lake_issues(known_lake_status(home_), response);
  if (home_.backup != nullptr) home_.backup->report(response);
  if (const Status copied = schemas::copy_status(*registry_); !copied.ok()) {
    add_issue(response, Severity::kYellow, "registry_copy_failing",
              "failed to copy the schema registry to remote storage: " + copied.error().message);
  }
  if (home_.pipelines != nullptr) {
    for (const model::PipelineIssue& issue : home_.pipelines->issues()) {
      if (issue.urgent) add_issue(response, Severity::kYellow, issue.code, issue.message);
      // A rolling restart waits for green, so a comparison that ends by itself is only listed.
      if (issue.code == "ingest_verifying")
        add_issue(response, Severity::kYellow, issue.code, issue.message).set_severity("green");
    }
  }
  co_return response;
}

// The servers that were live when the coordinator last spoke to this one.
Task<proto::GetClusterStatusResponse> StatusService::view_without_coordinator(Error reason) const {
  proto::GetClusterStatusResponse response;
  const std::string cause =
      reason.code == ErrorCode::kNotCoordinatorLeader ? "no coordinator is active" : reason.message;
  add_issue(response, Severity::kRed, "no_coordinator",
            fmt::format("no active coordinator responds, so there is no failover and no DDL: {}; check the "
                        "coordinators and {}",
                        cause,
                        home_.metastore.status().kind == metastore::StoreKind::kEtcd ? "etcd" : "ZooKeeper"));
  for (const auto& [id, address] : services_.metadata().servers()) {
    proto::PbClusterServer& server = *response.add_servers();
    server.set_id(id.value);
    server.set_state("live");
    server.set_listeners(model::to_string(address.endpoints));
    if (address.rack) server.set_rack(*address.rack);
  }
  // A tablet server is among the listed servers, unless it has never heard from a coordinator.
  if (!services_.metadata().servers().contains(services_.facts().server)) {
    if (const auto own = co_await local_.read(false); own.ok()) add_identity_issues(*own, response);
  }
  co_return response;
}

Task<void> StatusService::add_server_statuses(proto::GetClusterStatusResponse& response) {
  std::vector<proto::PbClusterServer*> asked;
  std::vector<Reply<ApiKey::kGetServerStatus>> calls;
  for (proto::PbClusterServer& server : *response.mutable_servers()) {
    if (server.state() == "missing") continue;
    asked.push_back(&server);
    calls.push_back(ask_server<ApiKey::kGetServerStatus>(model::ServerId(server.id()), {}));
  }
  auto replies = co_await async::when_all(services_.loop(), std::move(calls));
  for (size_t i = 0; i < replies.size(); ++i) {
    if (replies[i].ok()) {
      *asked[i]->mutable_status() = std::move(*replies[i]->mutable_status());
    } else if (replies[i].code() !=
               ErrorCode::kUnsupportedVersion) {  // an older server, in a rolling upgrade
      asked[i]->set_state("unreachable");
      asked[i]->set_error(replies[i].error().message);
    }
  }
}

Task<void> StatusService::complete_health(proto::GetClusterStatusResponse& response) {
  co_await add_server_statuses(response);
  add_server_issues(response);
  *response.mutable_metadata_store() = describe_store(home_.metastore);
  add_store_issues(response);
  conclude_health(response);
}

Task<void> StatusService::export_health(HealthMetrics metrics) {
  while (true) {
    co_await async::sleep_for(services_.loop(), kHealthCheckInterval, &stop_);
    if (stop_.stop_requested()) co_return;
    co_await check_health(metrics);
  }
}

Task<void> StatusService::check_health(HealthMetrics& metrics) {
  proto::GetClusterStatusResponse response;
  if (active_coordinator() != nullptr) {
    response = co_await coordinator_view(false);
  } else {
    proto::GetTableStatusRequest probe;
    probe.set_limit(0);
    const auto answered = co_await forward<ApiKey::kGetTableStatus>(std::move(probe));
    if (answered.ok() || stop_.stop_requested()) {
      metrics.withdraw();
      co_return;
    }
    response = co_await view_without_coordinator(answered.error());
    // Every server gets here, so each asks only itself.
    auto& servers = *response.mutable_servers();
    const auto is_other = [this](const auto& one) { return one.id() != services_.facts().server.value; };
    servers.erase(std::remove_if(servers.begin(), servers.end(), is_other), servers.end());
  }
  co_await complete_health(response);
  if (!stop_.stop_requested()) metrics.publish(response, services_.now());
}

Task<Result<proto::GetClusterStatusResponse>> StatusService::answer(proto::GetClusterStatusRequest request) {
  proto::GetClusterStatusResponse response;
  if (active_coordinator() != nullptr) {
    response = co_await coordinator_view(true);
  } else {
    auto forwarded = co_await forward<ApiKey::kGetClusterStatus>(request);
    if (forwarded.ok() || request.forwarded() || forwarded.code() == ErrorCode::kUnsupportedVersion)
      co_return forwarded;
    response = co_await view_without_coordinator(forwarded.error());
  }
  co_await complete_health(response);
  if (request.with_server_status()) co_return response;
  for (proto::PbClusterServer& server : *response.mutable_servers()) server.clear_status();
  if (response.has_coordinator()) response.mutable_coordinator()->clear_status();
  co_return response;
}

Task<Result<proto::GetServerStatusResponse>> StatusService::answer(proto::GetServerStatusRequest request,
                                                                   std::string caller) {
  const model::ServerId server(request.server_id());
  const bool is_active = active_coordinator() != nullptr;
  if (!request.has_server_id() ||
      (server == model::kNoServer ? is_active : server == services_.facts().server)) {
    proto::GetServerStatusResponse response;
    *response.mutable_status() = STROM_CO_TRY(co_await local_.read(request.with_config()));
    if (request.with_connections())
      co_await write_client_connections(services_, hosts_, std::move(caller), response);
    co_return response;
  }
  if (!endpoints_of(server).empty()) {
    request.clear_server_id();
    co_return co_await ask_server<ApiKey::kGetServerStatus>(server, std::move(request));
  }
  if (!is_active) co_return co_await forward<ApiKey::kGetServerStatus>(std::move(request));
  co_return make_error(ErrorCode::kServerNotExist, "tablet server {} is not registered", server);
}

Task<Result<proto::GetTableStatusResponse>> StatusService::answer(proto::GetTableStatusRequest request) {
  const coordinator::Coordinator* coordinator = active_coordinator();
  if (coordinator == nullptr) co_return co_await forward<ApiKey::kGetTableStatus>(std::move(request));
  auto response = STROM_CO_TRY(view_tables(*coordinator, request));
  if (!request.with_usage() || response.tables().empty()) co_return response;
  ReplicaRequests requests;
  for (const auto& [server, registration] : coordinator->state().servers)
    requests[server].set_table_usage(true);
  const auto replies = co_await ask_replicas(std::move(requests), *response.mutable_unreachable_servers());
  std::map<int64_t, proto::PbTableUsage*> usages;
  for (proto::PbTableStatus& table : *response.mutable_tables())
    usages[table.table_id()] = table.mutable_usage();
  for (const auto& reply : replies) {
    for (const proto::PbTableUsage& part : reply.tables()) {
      if (const auto found = usages.find(part.table_id()); found != usages.end())
        merge_table_usage(part, *found->second);
    }
  }
  co_return response;
}

Task<Result<proto::GetBucketStatusResponse>> StatusService::answer(proto::GetBucketStatusRequest request) {
  const coordinator::Coordinator* coordinator = active_coordinator();
  if (coordinator == nullptr) co_return co_await forward<ApiKey::kGetBucketStatus>(std::move(request));
  auto response = STROM_CO_TRY(view_buckets(*coordinator, request));
  if (!request.with_leader_status()) co_return response;
  ReplicaRequests requests;
  std::unordered_map<model::TableBucket, proto::PbBucketStatus*> buckets;
  for (proto::PbBucketStatus& bucket : *response.mutable_buckets()) {
    if (!bucket.has_leader()) continue;
    *requests[model::ServerId(bucket.leader())].add_buckets() = bucket.bucket();
    buckets[table_bucket(bucket.bucket())] = &bucket;
  }
  auto replies = co_await ask_replicas(std::move(requests), *response.mutable_unreachable_servers());
  for (auto& reply : replies) {
    for (proto::PbReplicaStatus& replica : *reply.mutable_replicas()) {
      const auto found = buckets.find(table_bucket(replica.bucket()));
      replica.clear_bucket();
      if (found != buckets.end()) *found->second->mutable_leader_status() = std::move(replica);
    }
  }
  co_return response;
}

}  // namespace strom::server
