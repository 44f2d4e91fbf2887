#include "client/status.h"

#include "client/call.h"
#include "rpc/proto/status.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using rpc::ApiKey;

namespace {

constexpr int32_t kStatusPageSize = 10'000;

template <ApiKey Key>
Task<Result<ResponseOf<Key>>> ask_bootstrap(Connection& connection, RequestOf<Key> request,
                                            Deadline deadline) {
  auto channel = co_await connection.metadata().bootstrap_server(deadline);
  if (!channel.ok()) channel = co_await connection.metadata().any_server(deadline);
  if (!channel.ok()) co_return std::move(channel).error();
  co_return co_await rpc::call<Key>(**channel, std::move(request), deadline);
}

template <class T, class Value>
std::optional<T> if_present(bool present, const Value& value) {
  return present ? std::optional(T(value)) : std::nullopt;
}

ServerStatus from_status_message(const proto::PbServerStatus& message) {
  const proto::PbRemoteStorageStatus& remote = message.remote();
  const proto::PbTraffic& traffic = message.traffic();
  ServerStatus status{
      .version = message.version(),
      .uptime = Millis(message.uptime_ms()),
      .cpu_time = Millis(message.cpu_time_ms()),
      .resident_bytes = message.resident_bytes(),
      .open_files = message.open_files(),
      .max_open_files = message.max_open_files(),
      .advertised_listeners = message.advertised_listeners(),
      .bind_listeners = message.bind_listeners(),
      .remote = {remote.root(), remote.state(), remote.error(), remote.config_key(), remote.backlog_bytes()},
      .traffic = {traffic.bytes_in(), traffic.bytes_out(), traffic.rows_in(), traffic.rows_out()}};
  for (const proto::PbDataDirectory& one : message.directories()) {
    status.directories.push_back({one.path(), one.total_bytes(), one.free_bytes(), one.write_limit_ratio(),
                                  one.write_locked(), one.offline_reason()});
  }
  for (const proto::PbClientSoftware& one : message.clients())
    status.clients.push_back({one.name(), one.version(), one.last_address()});
  for (const proto::PbCertificate& one : message.certificates())
    status.certificates[one.path()] = Millis(one.expires_ms() - message.now_ms());
  for (const proto::PbEffectiveOption& one : message.config())
    status.config[one.key()] = {one.value(), one.source()};
  return status;
}

ClusterMember from_status_message(const proto::PbClusterServer& message) {
  ClusterMember member{.id = model::ServerId(message.id()),
                       .state = message.state(),
                       .rack = if_present<std::string>(message.has_rack(), message.rack()),
                       .tag = if_present<std::string>(message.has_tag(), message.tag()),
                       .replicas = message.replicas(),
                       .leaders = message.leaders()};
  if (message.has_host()) member.address = async::Address{message.host(), message.port()};
  if (message.has_status()) member.status = from_status_message(message.status());
  return member;
}

MetadataStoreStatus from_status_message(const proto::PbMetadataStore& message) {
  MetadataStoreStatus store{.kind = message.kind(), .connected = message.connected()};
  store.alarms.assign(message.alarms().begin(), message.alarms().end());
  for (const proto::PbMetadataMember& one : message.members()) {
    store.members.push_back({one.name(), one.address(), one.leader(), one.learner(), one.error(),
                             one.version(), one.size_bytes(), one.quota_bytes()});
  }
  return store;
}

BucketCounts from_status_message(const proto::PbBucketCounts& message) {
  return {message.buckets(), message.active_leaders(), message.replicas(), message.in_sync_replicas()};
}

template <class Message>
StorageUsage storage_usage_of(const Message& message) {
  return {message.rows(),        message.local_log_bytes(),      message.remote_log_bytes(),
          message.kv_bytes(),    message.upload_backlog_bytes(), message.lake_pending_records(),
          message.upload_error()};
}

TableStatus from_status_message(const proto::PbTableStatus& message) {
  StorageUsage usage = storage_usage_of(message.usage());
  usage.is_counted = !message.usage().has_transactions();
  return {.path = {message.path().database_name(), message.path().table_name()},
          .created = message.has_created_ms() ? model::Timestamp(message.created_ms()) : model::kNoTimestamp,
          .has_primary_key = message.has_primary_key(),
          .has_bucket_key = message.has_bucket_key(),
          .lake_enabled = message.lake_enabled(),
          .log_format = message.log_format(),
          .bucket_count = message.bucket_count(),
          .replication_factor = message.replication_factor(),
          .counts = from_status_message(message.counts()),
          .usage = std::move(usage),
          .max_bucket_bytes = message.usage().max_bucket_bytes(),
          .misrouted_keys = message.usage().misrouted_keys(),
          .misrouted_lookups = message.usage().misrouted_lookups()};
}

LeaderStatus from_status_message(const proto::PbReplicaStatus& message) {
  return {
      .log_start = if_present<model::Offset>(message.has_log_start_offset(), message.log_start_offset()),
      .local_start = model::Offset(message.local_start_offset()),
      .high_watermark = model::Offset(message.high_watermark()),
      .log_end = model::Offset(message.log_end_offset()),
      .remote_end = if_present<model::Offset>(message.has_remote_end_offset(), message.remote_end_offset()),
      .lake_end = if_present<model::Offset>(message.has_lake_end_offset(), message.lake_end_offset()),
      .usage = storage_usage_of(message),
      .last_stable =
          if_present<model::Offset>(message.has_last_stable_offset(), message.last_stable_offset())};
}

BucketStatus from_status_message(const proto::PbBucketStatus& message) {
  const auto ids = [](const auto& numbers) {
    return std::vector<model::ServerId>(numbers.begin(), numbers.end());
  };
  const proto::PbPhysicalTablePath& path = message.path();
  BucketStatus status{.path = {{path.database_name(), path.table_name()},
                               if_present<std::string>(path.has_partition_name(), path.partition_name())},
                      .bucket = model::BucketId(message.bucket().bucket_id()),
                      .state = message.state(),
                      .leader = if_present<model::ServerId>(message.has_leader(), message.leader()),
                      .replicas = ids(message.replicas()),
                      .isr = ids(message.isr()),
                      .offline_replicas = ids(message.offline_replicas())};
  if (message.leader_status().role() == "leader")
    status.leader_status = from_status_message(message.leader_status());
  return status;
}

}  // namespace

Task<Result<ClusterOverview>> StatusClient::cluster(Deadline deadline) {
  proto::GetClusterStatusRequest request;
  request.set_with_server_status(true);
  const auto response =
      STROM_CO_TRY(co_await ask_bootstrap<ApiKey::kGetClusterStatus>(connection_, request, deadline));
  ClusterOverview overview{.health = response.health(), .standalone = response.standalone()};
  for (const proto::PbHealthIssue& issue : response.issues())
    overview.issues.push_back({issue.code(), issue.severity(), issue.message()});
  for (const proto::PbClusterServer& server : response.servers())
    overview.tablet_servers.push_back(from_status_message(server));
  if (response.has_coordinator()) overview.coordinator = from_status_message(response.coordinator());
  if (response.has_counts()) overview.counts = from_status_message(response.counts());
  if (response.has_metadata_store()) overview.metadata_store = from_status_message(response.metadata_store());
  co_return overview;
}

Task<Result<ServerStatus>> StatusClient::server(model::ServerId id, Deadline deadline) {
  proto::GetServerStatusRequest request;
  request.set_server_id(id.value);
  request.set_with_config(true);
  const auto response =
      STROM_CO_TRY(co_await ask_bootstrap<ApiKey::kGetServerStatus>(connection_, request, deadline));
  co_return from_status_message(response.status());
}

Task<Result<std::vector<TableStatus>>> StatusClient::tables(Deadline deadline) {
  proto::GetTableStatusRequest request;
  request.set_with_usage(true);
  request.set_limit(kStatusPageSize);
  std::vector<TableStatus> tables;
  while (true) {
    request.set_offset(static_cast<int32_t>(tables.size()));
    const auto page =
        STROM_CO_TRY(co_await ask_bootstrap<ApiKey::kGetTableStatus>(connection_, request, deadline));
    for (const proto::PbTableStatus& table : page.tables()) tables.push_back(from_status_message(table));
    if (page.tables_size() < kStatusPageSize) co_return tables;
  }
}

Task<Result<std::vector<BucketStatus>>> StatusClient::buckets(BucketQuery query, Deadline deadline) {
  proto::GetBucketStatusRequest request;
  if (query.table) set_path(request.mutable_table(), *query.table);
  request.set_unhealthy_only(query.unhealthy_only);
  request.set_with_leader_status(query.with_leader_status);
  request.set_limit(kStatusPageSize);
  std::vector<BucketStatus> buckets;
  while (true) {
    request.set_offset(static_cast<int32_t>(buckets.size()));
    const auto page =
        STROM_CO_TRY(co_await ask_bootstrap<ApiKey::kGetBucketStatus>(connection_, request, deadline));
    for (const proto::PbBucketStatus& bucket : page.buckets()) buckets.push_back(from_status_message(bucket));
    if (page.buckets_size() < kStatusPageSize) co_return buckets;
  }
}

Task<Status> StatusClient::probe(model::ServerId id, Deadline deadline) {
  Metadata& metadata = connection_.metadata();
  const bool coordinator = id == model::kNoServer;
  const Channel channel =
      STROM_CO_TRY(co_await (coordinator ? metadata.coordinator(deadline) : metadata.server(id, deadline)));
  const auto response = STROM_CO_TRY(co_await rpc::call<ApiKey::kGetServerStatus>(*channel, {}, deadline));
  const proto::PbServerStatus& found = response.status();
  if (coordinator ? found.is_coordinator() : found.id() == id.value) co_return Status();
  co_return make_error(
      ErrorCode::kNetwork, "{} responds at this address",
      found.is_tablet_server() ? fmt::format("tablet server {}", found.id()) : "a coordinator");
}

}  // namespace strom::client
