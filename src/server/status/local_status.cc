#include "server/status/local_status.h"

#include "async/process_usage.h"
#include "async/resource_limits.h"
#include "base/options_defaults.h"
#include "base/options_dynamic.h"
#include "base/options_known.h"
#include "metastore/etcd/config.h"
#include "objectstore/responses.h"
#include "objectstore/s3_file_system.h"
#include "server/cluster/identity.h"
#include "server/cluster/server_tls.h"
#include "server/core/client_faults.h"
#include "server/core/costs.h"
#include "server/lake/catalog_listener.h"
#include "server/metadata/dynamic_options.h"
#include "server/stall/stall_monitor.h"
#include "server/status/future_timestamps.h"
#include "server/status/open_transactions.h"
#include "server/status/remote_loss.h"
#include "server/status/sample.h"
#include "server/status/store_health.h"
#include "server/storage/failed_deletions.h"
#include "server/storage/log_tiering.h"
#include "server/storage/remote_storage.h"
#include "server/storage/stored_logs.h"
#include "server/transactions/transaction_report.h"
#include "server/wal/service.h"
#include "tls/context.h"

namespace strom::server {

namespace {

void write_histogram(const replica::LatencyHistogram& histogram, proto::PbLatencyHistogram& message) {
  for (size_t i = 0; i < replica::LatencyHistogram::kBounds; ++i)
    message.add_bounds_us(replica::LatencyHistogram::bound_us(i));
  for (const int64_t count : histogram.counts) message.add_counts(count);
  message.set_sum_us(histogram.sum_ns / 1000);
}

void write_traffic(const replica::Traffic& traffic, proto::PbTraffic& message) {
  message.set_bytes_in(traffic.writes.bytes);
  message.set_rows_in(traffic.writes.rows);
  message.set_failed_writes(traffic.writes.failures);
  message.set_bytes_out(traffic.bytes_out);
  message.set_rows_out(traffic.rows_out);
  write_histogram(traffic.writes.latency, *message.mutable_write_latency());
  write_histogram(traffic.fetches, *message.mutable_fetch_latency());
  write_histogram(traffic.lookups, *message.mutable_lookup_latency());
}

std::string option_source(const OptionSetting& setting) {
  if (setting.origin == "-D") return "command-line";
  if (setting.origin == "dynamic configuration") return "dynamic";
  return setting.origin == "memory limit" ? "default" : "file";
}

// Every option of the catalogue, and every other key that is set.
void write_effective_config(const Options& options, proto::PbServerStatus& status) {
  std::map<std::string, proto::PbEffectiveOption> all;
  for (const OptionRow& row : option_rows()) {
    proto::PbEffectiveOption& option = all[std::string(row.key)];
    option.set_value(std::string(effective_default(options, row)));
    option.set_default_value(option.value());
    option.set_description(std::string(row.description));
    option.set_source("default");
  }
  for (const Option<std::string> derived : {option::kDataDir, option::kRemoteDataDir})
    all[std::string(option_rows()[derived.row].key)].set_value(options.get(derived));
  for (const auto& [key, setting] : options.settings()) {
    proto::PbEffectiveOption& option = all[std::string(current_option_key(key))];
    option.set_value(is_secret_setting(key, setting.value) ? "******" : setting.value);
    option.set_source(option_source(setting));
  }
  for (auto& [key, option] : all) {
    option.set_key(key);
    *status.add_config() = std::move(option);
  }
}

void write_remote_status(const LogTiering::RootHealth& roots, const LeaderTotals& totals,
                         proto::PbRemoteStorageStatus& remote) {
  remote.set_backlog_bytes(totals.backlog_bytes);
  remote.set_remote_bytes(totals.remote_bytes);
  remote.set_failing_buckets(totals.failing_uploads);
  for (const model::ServerId server : roots.unshared) remote.add_unshared_servers(server.value);
  const bool root_failed = !roots.status.ok();
  const std::string error = root_failed ? roots.status.error().message : totals.upload_error;
  const bool failed = root_failed || totals.failing_uploads > 0;
  // A tiering round also reads the metadata store, whose errors say nothing about remote storage.
  const Cause cause = root_failed ? roots.status.cause() : totals.upload_cause;
  if (!failed || (totals.backlog_bytes == 0 && cause == Cause::kMetastore)) {
    remote.set_failing_buckets(0);
    remote.set_state("ok");
    return;
  }
  remote.set_error(error);
  if (root_failed) remote.set_failing_since_ms(roots.failing_since.value);
  auto key = objectstore::option_to_check(remote.error());
  // Reads take a missing bucket and a denied login for an outage, but neither ends by itself.
  if (root_failed && fs::is_transient(roots.status.error()) && cause != Cause::kDenied &&
      key != "remote.data.dir")
    key.reset();
  if (root_failed ? roots.status.code() == ErrorCode::kInvalidConfig : totals.unshared) {
    remote.set_state("unshared");
  } else if (key) {
    remote.set_state("misconfigured");
    remote.set_config_key(*key);
  } else {
    remote.set_state("failing");
  }
}

// A failed startup check explains the failures of uploads, so it replaces their error.
void write_s3_checks(const objectstore::S3FileSystem& store, proto::PbServerStatus& status) {
  for (const std::string& weakness : store.weaknesses()) {
    proto::PbHealthIssue& issue = *status.add_identity_issues();
    issue.set_code("conditional_writes_missing");
    issue.set_severity("yellow");
    issue.set_message(weakness + "; diskless tables and the schema registry rely on them");
  }
  // It is a notice, because a rolling upgrade waits for green health.
  if (const std::string risk = store.token_risk(); !risk.empty()) {
    proto::PbHealthIssue& issue = *status.add_identity_issues();
    issue.set_code("client_tokens_unrestricted");
    issue.set_severity("green");
    issue.set_message(risk);
  }
  const Status root = store.root_status();
  const Status tokens = store.token_status();
  if (root.ok() && tokens.ok()) return;
  proto::PbRemoteStorageStatus& remote = *status.mutable_remote();
  if (!remote.has_state()) {  // a coordinator
    remote.set_root(store.root());
    remote.set_state("disabled");
  }
  if (!tokens.ok()) remote.set_token_error(tokens.error().message);
  if (root.ok()) return;
  const auto key =
      fs::is_transient(root.error()) ? std::nullopt : objectstore::option_to_check(root.error().message);
  remote.set_error(root.error().message);
  remote.set_state(key ? "misconfigured" : "failing");
  remote.clear_config_key();
  if (key) remote.set_config_key(*key);
}

void write_identity_issues(const Services& services, proto::PbServerStatus& status) {
  for (const Identity::Issue& found : services.facts().identity->issues(services.loop().now())) {
    proto::PbHealthIssue& issue = *status.add_identity_issues();
    issue.set_code(std::string(found.code));
    const bool is_red = found.code == identity_issue::kMetadataStore || found.code == identity_issue::kFenced;
    issue.set_severity(is_red ? "red" : "yellow");
    issue.set_message(found.message);
  }
  const FailedDeletions* deletions = services.facts().failed_deletions;
  if (deletions == nullptr || deletions->issue().empty()) return;
  proto::PbHealthIssue& issue = *status.add_identity_issues();
  issue.set_code("deletions_failing");
  issue.set_severity("yellow");
  issue.set_message(deletions->issue());
}

void write_client_faults(const Services& services, proto::PbServerStatus& status) {
  for (auto& fault : services.facts().client_faults->issues(services.metadata(), services.loop().now())) {
    proto::PbHealthIssue& issue =
        add_issue(status, Severity::kYellow, std::string(fault.code), std::move(fault.message));
    if (fault.is_notice) issue.set_severity("green");
    issue.set_server_id(services.facts().server.value);
  }
}

void write_catalog_issue(const Services& services, proto::PbServerStatus& status) {
  const CatalogListener* catalog = services.facts().catalog;
  const Status sts = catalog != nullptr ? catalog->sts_status(services.loop().now()) : Status();
  if (sts.ok()) return;
  proto::PbHealthIssue& issue = *status.add_issues();
  issue.set_code("catalog_credentials_unavailable");
  issue.set_severity("yellow");
  if (status.is_tablet_server()) issue.set_server_id(status.id());
  issue.set_message(fmt::format(
      "the Iceberg catalog of {} vends no S3 credentials: {}",
      status.is_tablet_server() ? fmt::format("tablet server {}", status.id()) : "the coordinator",
      sts.error().message));
}

// It is a notice, because the buckets are healthy again, and a rolling restart waits for green health.
void write_set_aside_issue(model::ServerId server, const std::string& places, proto::PbServerStatus& status) {
  proto::PbHealthIssue& issue = *status.add_issues();
  issue.set_code("rows_set_aside");
  issue.set_severity("green");
  issue.set_server_id(server.value);
  issue.set_message(
      fmt::format("tablet server {} has set aside rows that a table may lack, in {}", server, places));
}

// Returns when the certificates in each file expire, those for etcd included. Blocks briefly.
std::map<std::string, int64_t> certificate_expiries(const ServerTls& own, const tls::Settings& etcd) {
  std::map<std::string, int64_t> found = own.expiries();
  if (etcd.ca.value.empty()) return found;
  const auto context = tls::Context::load(etcd);
  if (!context.ok()) return found;
  if (const auto expiry = (*context)->expiry()) found.emplace(etcd.certificate.value, *expiry);
  if (const auto expiry = (*context)->authority_expiry()) found.emplace(etcd.ca.value, *expiry);
  return found;
}

// Blocks briefly.
proto::PbServerStatus process_status() {
  const async::ProcessUsage usage = async::read_process_usage();
  const async::ResourceLimits limits = async::read_resource_limits();
  proto::PbServerStatus status;
  status.set_version(STROM_VERSION);
  status.set_open_files(usage.open_files);
  status.set_max_open_files(usage.max_open_files);
  status.set_resident_bytes(usage.resident_bytes);
  status.set_cpu_time_ms(usage.cpu_time_us / 1000);
  status.set_cpu_cores(static_cast<int32_t>(limits.cpu_cores));
  status.set_memory_limit_bytes(static_cast<int64_t>(limits.memory_bytes));
  return status;
}

// A stalled disk may hold every thread of the I/O pool, and the status is needed most then.
bool may_use_pool(const Home& home) { return home.stalls == nullptr || !home.stalls->is_disk_stalled(); }

}  // namespace

async::Task<Result<proto::PbServerStatus>> LocalStatus::read(bool with_config) const {
  proto::PbServerStatus status = co_await (
      may_use_pool(home_) ? async::run_on(services_.runtime().pool(), services_.loop(), process_status)
                          : async::ready(process_status()));
  if (home_.directories != nullptr) STROM_CO_TRY(co_await add_storage(status));
  if (const objectstore::S3FileSystem* store = services_.facts().s3) write_s3_checks(*store, status);
  if (with_config && may_use_pool(home_)) {
    const tls::Settings etcd = metastore::EtcdConfig::from(home_.options->current()).tls;
    const auto expiries = co_await async::run_on(
        services_.runtime().pool(), services_.loop(),
        [own = services_.facts().tls, &etcd] { return certificate_expiries(*own, etcd); });
    for (const auto& [path, seconds] : expiries) {
      proto::PbCertificate& certificate = *status.add_certificates();
      certificate.set_path(path);
      certificate.set_expires_ms(seconds * 1000);
    }
  }
  const Options& options = home_.options->current();
  std::vector<model::Endpoint> bound;
  for (const Listener& listener : options.get(option::kBindListeners))
    bound.push_back({listener.name, listener.address.host, listener.address.port});
  status.set_id(services_.facts().server.value);
  status.set_is_coordinator(is_coordinator_);
  status.set_is_tablet_server(home_.directories != nullptr);
  status.set_now_ms(services_.now().value);
  status.set_uptime_ms(std::chrono::duration_cast<Millis>(services_.loop().now() - started_).count());
  status.set_shards(static_cast<int32_t>(services_.runtime().shards()));
  status.set_advertised_listeners(model::to_string(services_.facts().endpoints));
  status.set_bind_listeners(model::to_string(bound));
  status.set_internal_listener(options.get(option::kInternalListenerName));
  *status.mutable_metadata_store() = describe_store(home_.metastore);
  clients_.write_to(status);
  write_costs(*services_.facts().metric_registry, *status.mutable_costs());
  write_identity_issues(services_, status);
  write_catalog_issue(services_, status);
  if (with_config) write_effective_config(options, status);
  co_return status;
}

async::Task<Status> LocalStatus::add_storage(proto::PbServerStatus& status) const {
  async::Disk& disk = services_.runtime().disk();
  for (const auto& directory : home_.directories->all()) {
    proto::PbDataDirectory& message = *status.add_directories();
    message.set_path(directory->path());
    message.set_write_limit_ratio(home_.options->current().get(option::kDiskWriteLimitRatio));
    message.set_write_locked(services_.tablet().disks[directory.get()].locked());
    if (const auto reason = directory->offline()) message.set_offline_reason(reason->message);
    if (!may_use_pool(home_)) continue;
    Result<std::string> kept = std::string();
    const auto space = co_await async::run_on(services_.runtime().pool(), services_.loop(), [&] {
      kept = directory->aside().describe();
      return disk.space(directory->path());
    });
    if (kept.ok() && !kept->empty()) write_set_aside_issue(services_.facts().server, *kept, status);
    if (!space.ok()) continue;
    message.set_total_bytes(static_cast<int64_t>(space->total_bytes));
    message.set_free_bytes(static_cast<int64_t>(space->free_bytes));
  }
  for (const log::DataDirectories::Missing& missing : home_.directories->missing()) {
    proto::PbDataDirectory& message = *status.add_directories();
    message.set_path(missing.path);
    message.set_offline_reason(missing.reason.message);
  }
  const ServerTotals sample = STROM_CO_TRY(co_await sample_totals(services_));
  status.set_replicas(static_cast<int32_t>(sample.online_replicas));
  status.set_leaders(sample.totals.leaders);
  status.set_offline_replicas(static_cast<int32_t>(sample.offline_replicas));
  status.set_log_bytes(sample.log_bytes);
  status.set_kv_bytes(sample.totals.kv_bytes);
  write_traffic(sample.traffic, *status.mutable_traffic());
  status.mutable_remote()->set_root(services_.facts().remote_data_dir);
  status.mutable_remote()->set_state("disabled");
  if (uploads_log_segments(home_.options->current()))
    write_remote_status(
        home_.log_tiering != nullptr ? home_.log_tiering->root_health() : LogTiering::RootHealth(),
        sample.totals, *status.mutable_remote());
  std::vector<KvSnapshots::Lost> lost;
  if (home_.kv_snapshots != nullptr) lost = home_.kv_snapshots->lost();
  co_await add_remote_loss_issues(services_, std::move(lost), status);
  write_client_faults(services_, status);
  add_future_timestamps_issue(services_, sample, status);
  if (TransactionShard* transactions = services_.tablet().transactions)
    add_transaction_issues(co_await sample_transactions(*transactions), status);
  if (home_.wal_service != nullptr) home_.wal_service->report(status);
  co_return Status();
}

}  // namespace strom::server
