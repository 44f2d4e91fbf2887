// GET /api/v1/session, /api/v1/cluster, /api/v1/traffic, /api/v1/costs and /api/v1/config
#include "auth/access_control.h"
#include "auth/session.h"
#include "base/options_dynamic.h"
#include "http/api/bucket_status.h"
#include "http/api/routes.h"
#include "http/api/sql.h"
#include "model/etcd_version.h"

namespace strom::http {

using async::Task;
using rpc::ApiKey;

namespace {

constexpr size_t kMaxAffectedBuckets = 100;

std::string process_name(bool coordinator, std::optional<model::ServerId> tablet_server) {
  if (!tablet_server) return "coordinator";
  return coordinator ? "standalone server" : fmt::format("tablet server {}", *tablet_server);
}

// Notes the servers that did not report in call.missing.
Task<Result<proto::GetClusterStatusResponse>> read_cluster(ApiCall& call) {
  proto::GetClusterStatusRequest request;
  request.set_with_server_status(true);
  auto cluster =
      STROM_CO_TRY(co_await call.session.call<ApiKey::kGetClusterStatus>(std::move(request), call.deadline));
  for (const proto::PbClusterServer& server : cluster.servers()) {
    if (server.has_status()) continue;
    call.missing.push_back(fmt::format("No data from tablet server {}: {}.", server.id(),
                                       server.has_error() ? server.error() : "it is down"));
  }
  co_return cluster;
}

// Leaderless ones first.
Task<Json> affected_buckets(ApiCall& call) {
  proto::GetBucketStatusRequest request;
  request.set_unhealthy_only(true);
  request.set_limit(10'000);
  const auto found = co_await call.session.call<ApiKey::kGetBucketStatus>(std::move(request), call.deadline);
  Json list = Json::array();
  if (!found.ok()) {
    call.missing.push_back(fmt::format("No list of affected buckets: {}.", found.error().message));
    co_return list;
  }
  for (const std::string_view state : {"leaderless", "under_replicated"}) {
    for (const BucketStatus& bucket : found->buckets()) {
      if (bucket_state(bucket) != state || list.size() == kMaxAffectedBuckets) continue;
      Json entry = {{"database", bucket.path().database_name()}, {"table", bucket.path().table_name()}};
      entry.update(placement_json(bucket));
      list.push_back(std::move(entry));
    }
  }
  co_return list;
}

Json health_json(const proto::GetClusterStatusResponse& cluster, Json affected) {
  Json reasons = Json::array();
  for (const proto::PbHealthIssue& issue : cluster.issues()) {
    if (issue.severity() != "green") reasons.push_back(issue.message());
  }
  const bool known = cluster.has_counts();
  const proto::PbBucketCounts& counts = cluster.counts();
  return {{"status", cluster.health()},
          {"reasons", std::move(reasons)},
          {"buckets", json_if(known, counts.buckets())},
          {"leaderless_buckets", json_if(known, counts.buckets() - counts.active_leaders())},
          {"under_replicated_buckets", json_if(known, counts.under_replicated())},
          {"replicas", json_if(known, counts.replicas())},
          {"in_sync_replicas", json_if(known, counts.in_sync_replicas())},
          {"affected_buckets", std::move(affected)}};
}

std::string address_text(const proto::PbClusterServer& server) {
  return async::Address{server.host(), server.port()}.to_string();
}

Json server_json(const proto::PbClusterServer& server) {
  const proto::PbServerStatus& status = server.status();
  Json disks = Json::array();
  for (const proto::PbDataDirectory& disk : status.directories()) {
    disks.push_back({{"path", disk.path()},
                     {"total_bytes", disk.total_bytes()},
                     {"used_bytes", disk.total_bytes() - disk.free_bytes()},
                     {"state", disk.has_offline_reason() ? "offline"
                               : disk.write_locked()     ? "full"
                                                         : "ok"}});
  }
  return {{"id", server.id()},
          {"state", server.state() == "missing"       ? "down"
                    : server.state() == "unreachable" ? "unreachable"
                                                      : "up"},
          {"address", json_if(server.has_host(), address_text(server))},
          {"rack", json_if(server.has_rack(), server.rack())},
          {"tag", json_if(server.has_tag(), server.tag())},
          {"version", json_if(status.has_version(), status.version())},
          {"started", json_if(status.has_uptime_ms(), status.now_ms() - status.uptime_ms())},
          {"leaders", json_if(server.has_leaders(), server.leaders())},
          {"replicas", json_if(server.has_replicas(), server.replicas())},
          {"disks", std::move(disks)}};
}

Json request_json(std::string_view name, const proto::PbLatencyHistogram& latency, Json errors) {
  Json bounds = Json::array();
  for (const int64_t bound : latency.bounds_us()) bounds.push_back(static_cast<double>(bound) / 1000);
  int64_t count = 0;
  for (const int64_t observations : latency.counts()) count += observations;
  return {{"request", name},
          {"count", count},
          {"errors", std::move(errors)},
          {"latency", {{"bounds_ms", std::move(bounds)}, {"counts", number_array(latency.counts())}}}};
}

Json costs_json(const proto::PbServerStatus& status) {
  const proto::PbCosts& costs = status.costs();
  Json racks = Json::array();
  for (const proto::PbRackBytes& pair : costs.rack_bytes()) {
    racks.push_back({{"kind", pair.kind()},
                     {"from_rack", pair.from_rack()},
                     {"to_rack", pair.to_rack()},
                     {"bytes", pair.sent_bytes()}});
  }
  Json requests = Json::array();
  for (const proto::PbStoreRequests& sent : costs.store_requests())
    requests.push_back({{"operation", sent.operation()}, {"count", sent.count()}});
  const Json wal = {{"puts", costs.wal_puts()},
                    {"bytes", costs.wal_bytes()},
                    {"seal_checks", costs.wal_seal_checks()},
                    {"buffered_bytes", costs.wal_buffered_bytes()},
                    {"backlog_bytes", costs.wal_backlog_bytes()}};
  return {{"id", status.id()},
          {"uptime_ms", status.uptime_ms()},
          {"racks", std::move(racks)},
          {"store_requests", std::move(requests)},
          {"wal", wal}};
}

Json option_json(const proto::PbEffectiveOption& option) {
  const bool from_server = option.source() != "default" && option.source() != "dynamic";
  const std::string value = option.value().empty() ? "" : redacted_value(option.key(), option.value());
  return {{"key", option.key()},
          {"value", json_if(option.has_value(), value)},
          {"default", json_if(option.has_default_value(), option.default_value())},
          {"source", from_server ? "server" : option.source()},
          {"secret", is_secret_option(option.key()) || value != option.value()},
          {"description", json_if(option.has_description(), option.description())}};
}

Json backup_json(const proto::GetClusterStatusResponse& cluster) {
  if (!cluster.has_backup()) return {};
  const proto::PbBackupStatus& backup = cluster.backup();
  return {{"recovery_point", json_if(backup.has_recovery_point_ms(), backup.recovery_point_ms())},
          {"error", json_if(backup.has_error(), backup.error())}};
}

Json metadata_store_json(const proto::GetClusterStatusResponse& cluster) {
  if (!cluster.has_metadata_store()) return {};
  const proto::PbMetadataStore& store = cluster.metadata_store();
  Json members = Json::array();
  for (const proto::PbMetadataMember& member : store.members()) {
    members.push_back({{"name", member.name()},
                       {"address", member.address()},
                       {"role", member.learner()  ? "learner"
                                : member.leader() ? "leader"
                                                  : "follower"},
                       {"error", json_if(member.has_error(), member.error())},
                       {"version", json_if(member.has_version(), member.version())},
                       {"outdated", model::is_outdated_etcd(member.version())},
                       {"size_bytes", json_if(member.has_size_bytes(), member.size_bytes())},
                       {"quota_bytes", json_if(member.has_quota_bytes(), member.quota_bytes())}});
  }
  return {{"kind", store.kind()},
          {"connected", store.connected()},
          {"alarms", std::vector<std::string>(store.alarms().begin(), store.alarms().end())},
          {"members", std::move(members)}};
}

Json sql_limits_json(const serve::Host& host) {
  return {{"enabled", sql_executable(host).ok()},
          {"write", host.options.get(option::kHttpSqlWrite)},
          {"max_rows", host.options.get(option::kHttpSqlMaxRows)},
          {"timeout_ms", host.options.get(option::kHttpSqlTimeout).count()}};
}

}  // namespace

ApiTask get_session(ApiCall& call) {
  const auto& user = call.request.user;
  const auto cluster = auth::Resource::cluster();
  const Json can = {{"create_database", call.allows(auth::Operation::kCreate, cluster)},
                    {"rebalance", call.allows(auth::Operation::kWrite, cluster)},
                    {"administer", call.allows(auth::Operation::kAll, cluster)},
                    {"list_users", call.describes_cluster()},
                    {"list_clients", call.describes_cluster()}};
  co_return Json{{"user", user != nullptr ? Json(user->principal_name) : Json()},
                 {"describe_cluster", call.describes_cluster()},
                 {"writes", call.host.options.get(option::kHttpWrites)},
                 {"authorizer", call.host.access.authorizes()},
                 {"can", can},
                 {"sql", sql_limits_json(call.host)}};
}

ApiTask get_cluster(ApiCall& call) {
  auto found = co_await read_cluster(call);
  if (found.code() == ErrorCode::kAuthorization) co_return found.error();
  proto::GetClusterStatusResponse cluster;
  if (found.ok()) {
    cluster = *std::move(found);
  } else {
    cluster.set_health("unknown");
    cluster.add_issues()->set_message("failed to read the cluster status: " + found.error().message);
    call.missing.emplace_back("No data about servers and buckets.");
  }
  const proto::PbBucketCounts& counts = cluster.counts();
  Json affected = Json::array();
  if (counts.active_leaders() < counts.buckets() || counts.under_replicated() > 0)
    affected = co_await affected_buckets(call);
  Json servers = Json::array();
  for (const proto::PbClusterServer& server : cluster.servers()) servers.push_back(server_json(server));

  const serve::Host& host = call.host;
  const Json coordinator = {{"address", address_text(cluster.coordinator())}};
  co_return Json{{"standalone", host.standalone()},
                 {"version", host.version},
                 {"answered_by", process_name(host.coordinator, host.tablet_server)},
                 {"time", host.runtime.clock().wall_ms()},
                 {"sql", sql_limits_json(host)},
                 {"health", health_json(cluster, std::move(affected))},
                 {"tables", json_if(cluster.has_tables(), cluster.tables())},
                 {"partitions", json_if(cluster.has_partitions(), cluster.partitions())},
                 {"coordinator", json_if(cluster.has_coordinator(), coordinator)},
                 {"backup", backup_json(cluster)},
                 {"metadata_store", metadata_store_json(cluster)},
                 {"servers", std::move(servers)},
                 {"missing", call.missing}};
}

ApiTask get_traffic(ApiCall& call) {
  const auto cluster = STROM_CO_TRY(co_await read_cluster(call));
  Json servers = Json::array();
  for (const proto::PbClusterServer& server : cluster.servers()) {
    if (!server.has_status()) continue;
    const proto::PbTraffic& traffic = server.status().traffic();
    servers.push_back(
        {{"id", server.id()},
         {"time", server.status().now_ms()},
         {"bytes_in", traffic.bytes_in()},
         {"bytes_out", traffic.bytes_out()},
         {"rows_in", traffic.rows_in()},
         {"rows_out", traffic.rows_out()},
         {"requests", Json::array({request_json("write", traffic.write_latency(), traffic.failed_writes()),
                                   request_json("fetch", traffic.fetch_latency(), nullptr),
                                   request_json("lookup", traffic.lookup_latency(), nullptr)})}});
  }
  co_return Json{{"time", call.host.runtime.clock().wall_ms()},
                 {"servers", std::move(servers)},
                 {"missing", call.missing}};
}

ApiTask get_costs(ApiCall& call) {
  const auto cluster = STROM_CO_TRY(co_await read_cluster(call));
  Json servers = Json::array();
  const proto::PbServerStatus& coordinator = cluster.coordinator().status();
  if (coordinator.has_costs() && !coordinator.is_tablet_server()) servers.push_back(costs_json(coordinator));
  for (const proto::PbClusterServer& server : cluster.servers()) {
    if (server.status().has_costs()) servers.push_back(costs_json(server.status()));
  }
  co_return Json{{"servers", std::move(servers)}, {"missing", call.missing}};
}

ApiTask get_config(ApiCall& call) {
  proto::GetServerStatusRequest request;
  request.set_with_config(true);
  if (const auto server = STROM_CO_TRY(call.integer("server", -1))) request.set_server_id(*server);
  const auto found =
      STROM_CO_TRY(co_await call.session.call<ApiKey::kGetServerStatus>(std::move(request), call.deadline));
  const proto::PbServerStatus& status = found.status();
  Json options = Json::array();
  for (const proto::PbEffectiveOption& option : status.config()) options.push_back(option_json(option));
  std::optional<model::ServerId> tablet_server;
  if (status.is_tablet_server()) tablet_server = model::ServerId(status.id());
  co_return Json{{"answered_by", process_name(status.is_coordinator(), tablet_server)},
                 {"options", std::move(options)}};
}

}  // namespace strom::http
