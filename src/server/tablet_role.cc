#include "server/tablet_role.h"

#include <sys/stat.h>

#include "async/boot_id.h"
#include "base/data_dirs.h"
#include "base/logging.h"
#include "metastore/cluster_store.h"
#include "rpc/proto/replication.pb.h"
#include "rpc/typed.h"
#include "server/stall/stall_monitor.h"
#include "server/storage/orphans.h"
#include "server/wal/service.h"

namespace strom::server {

using async::Task;

namespace {

constexpr async::Duration kHandOverTimeout = std::chrono::seconds(10);
constexpr async::Duration kInventoryTimeout = std::chrono::seconds(5);
constexpr async::Duration kLastInventoryTimeout = std::chrono::seconds(2);

log::LogConfig log_config(const Options& options) {
  return {.segment_bytes = static_cast<uint64_t>(options.get(option::kLogSegmentFileSize).bytes),
          .index_file_bytes = static_cast<uint64_t>(options.get(option::kLogIndexFileSize).bytes),
          .index_interval_bytes = static_cast<uint64_t>(options.get(option::kLogIndexIntervalSize).bytes),
          .flush_interval_messages = options.get(option::kLogFlushIntervalMessages),
          .writer_expiration = options.get(option::kWriterIdExpirationTime),
          .writer_limits = {.writers = static_cast<size_t>(options.get(option::kMaxWriters)),
                            .keys = static_cast<size_t>(options.get(option::kMaxIdempotencyKeys))}};
}

replica::ReplicaSet::Config replica_config(const Options& options, model::ServerId server,
                                           model::Incarnation incarnation) {
  const auto bytes = [&](Option<MemorySize> key) { return static_cast<int32_t>(options.get(key).bytes); };
  return {.in_sync = {.min_in_sync = static_cast<size_t>(options.get(option::kMinInSyncReplicas)),
                      .max_lag = options.get(option::kMaxLagTime),
                      .silence = 4 * options.get(option::kReplicaFetchMaxWait)},
          .log = log_config(options),
          .fetch = {.server = server,
                    .incarnation = incarnation,
                    .max_bytes = bytes(option::kReplicaFetchMaxBytes),
                    .max_bucket_bytes = bytes(option::kReplicaFetchMaxBucketBytes),
                    .min_bytes = bytes(option::kReplicaFetchMinBytes),
                    .max_wait = options.get(option::kReplicaFetchMaxWait),
                    .longest_pause = options.get(option::kReplicaFetchBackoff)},
          .standby_stores = options.get(option::kKvStandby)};
}

ScannerLimits scanner_limits(const Options& options) {
  return {.ttl = options.get(option::kScannerTtl),
          .per_bucket = static_cast<size_t>(options.get(option::kMaxScannersPerBucket)),
          .per_server = static_cast<size_t>(options.get(option::kMaxScannersPerServer)),
          .page_bytes = static_cast<size_t>(options.get(option::kMaxScannerBatchSize).bytes)};
}

}  // namespace

Task<Status> TabletRole::open_directories(model::ServerId server, size_t open_files) {
  files_ = std::make_unique<log::FileCache>(runtime_.disk(), open_files);
  std::vector<std::string> paths = STROM_CO_TRY(data_dirs(options_));
  log::DataDirectories::Config config{
      .paths = std::move(paths),
      .server = server,
      .sync_before_ack = options_.get(option::kSyncBeforeAck),
      .threads = {.writers = static_cast<size_t>(options_.get(option::kLogWriters)),
                  .syncs = static_cast<size_t>(options_.get(option::kLogSyncThreads))},
      .went_offline = [this] { runtime_.loop(0).post([this] { directory_failed(); }); }};
  directories_ = STROM_CO_TRY(
      co_await async::run_on(runtime_.pool(), runtime_.loop(0), [this, config = std::move(config)]() mutable {
        return log::DataDirectories::open(runtime_, *files_, std::move(config));
      }));
  for (const auto& directory : directories_->all()) {
    const size_t buckets = directory->found_buckets().size();
    log_info("server", "opened the data directory path={} clean={} buckets={}", directory->path(),
             directory->started_clean() || buckets == 0, buckets);
  }
  co_return Status();
}

void TabletRole::directory_failed() {
  if (maintenance_ != nullptr) maintenance_->directory_failed();
}

Task<Status> TabletRole::claim_id(metastore::Metastore& metastore, model::ServerId server) {
  model::TabletServerRegistration registration{.life = life()};
  if (options_.is_set(option::kTabletServerRack)) registration.rack = options_.get(option::kTabletServerRack);
  // A clone of the disk has another device or inode, or is on another machine.
  struct stat file = {};
  ::stat(directories_->all().front()->path().c_str(), &file);
  std::string place = fmt::format("{}/{}/{}", async::read_boot_id(runtime_.disk()), file.st_dev, file.st_ino);
  // The previous process may have had a longer timeout. A store also extends sessions when it restarts or
  // elects a leader, and can be seconds late in ending one, however short it is.
  const async::Duration patience = 2 * metastore::session_timeout(options_) + std::chrono::minutes(1);
  membership_ = std::make_unique<Membership>(runtime_, metastore, server, std::move(registration),
                                             std::move(place), patience, [this] { inventory_->rewrite(); });
  STROM_CO_TRY(co_await membership_->await_vacancy());
  co_return Status();
}

Task<Status> TabletRole::open_stores(metastore::Metastore& metastore, MakeStores make_stores) {
  for (const auto& directory : directories_->all())
    STROM_CO_TRY(co_await set_orphans_aside(*directory, metastore, runtime_.loop(0)));
  inventory_ = std::make_unique<InventoryStore>(runtime_, metastore,
                                                model::ServerId(options_.get(option::kTabletServerId)));
  STROM_CO_TRY(co_await inventory_->open(*directories_));
  stores_ = make_stores(runtime_, *files_);
  row_caches_ = std::make_shared<kv::RowCachePool>(
      static_cast<size_t>(options_.get(option::kKvRowCacheSize).bytes), runtime_.shards());
  co_return Status();
}

void TabletRole::add_parts(Shard& shard, size_t index, model::ServerId server) {
  // The first is the home shard.
  if (failures_ == nullptr)
    failures_ =
        std::make_unique<FailureReports>(runtime_, shard.peers.coordinator(), server, life().incarnation);
  const auto share = [this](MemorySize all) { return static_cast<size_t>(all.bytes) / runtime_.shards(); };
  replica::ReplicaSet::Config config = replica_config(options_, server, life().incarnation);
  config.checks_transaction_numbers = checks_transaction_numbers_;
  config.metrics = replica::ReplicationMetrics(
      metrics_.scope("fluss_tabletserver", {{"server_id", fmt::format("{}", server)}}));
  config.fetch.bucket_visits =
      metrics_.scope("strom", {{"server_id", fmt::format("{}", server)}})
          .counter(
              "fetch_follower_bucket_visits_total",
              "Number of times that a follower on this server examined, requested or received a bucket.");
  config.failed = [this](replica::ReplicaFailure failure) { failures_->add(std::move(failure)); };
  config.inventory = inventory_->inventory();
  config.persist_inventory = [this, &shard] {
    return shard.services->home([this](Home&) { return inventory_->persist(kInventoryTimeout); });
  };
  config.check_metadata = [&shard] {
    WriteGate& gate = *shard.services->facts().write_gate;
    const Status open = gate.is_closed() ? gate.admit() : Status();
    if (open.ok()) return open;
    return Status(make_error(ErrorCode::kLogStorage, "no rows are discarded while {}", open.error().message));
  };
  shard.tablet = std::make_unique<TabletParts>(
      runtime_, index, shard,
      TabletParts::Storage{.directories = *directories_,
                           .stores = *stores_,
                           .write_buffer_bytes = share(options_.get(option::kRequestMemory)),
                           .row_caches = row_caches_},
      config);
}

void TabletRole::connect(Shard& shard, const MetricScope& server) {
  if (scanner_count_ == nullptr) scanner_count_ = std::make_shared<ScannerCount>(server);
  TabletParts& parts = *shard.tablet;
  parts.shared.replicas.set_ingest_holds({.known = false});
  parts.tables.connect(*shard.services);
  parts.ids.connect(*shard.services);
  parts.scanners.configure(scanner_limits(options_), scanner_count_);
  parts.shared.requests = RowRequests(server.child("table"));
  parts.snapshots.connect(*shard.services, *stores_);
  parts.remote_logs.connect(*shard.services, options_, remote_readers_);
  parts.lake.connect(*shard.services, *stores_, [this] { return kv_snapshots_.get(); });
  parts.shared.read_through = parts.remote_logs.read_through();
  if (shard.services->shard() == 0) home_peers_ = &shard.peers;
}

void TabletRole::add_wal(std::span<const std::unique_ptr<Shard>> shards, metastore::Metastore& metastore,
                         rpc::Channel& coordinator,
                         std::function<Result<std::unique_ptr<fs::FileSystem>>(size_t)> open_files) {
  const auto upload_soon = [this] {
    if (tiering_ != nullptr) tiering_->consolidate_soon();
  };
  wal_ = std::make_shared<WalService>(WalService::Surroundings{
      *shards.front()->services, options_, metastore, coordinator, std::move(open_files), upload_soon});
  for (const auto& shard : shards) shard->tablet->wal.connect(*shard->services, *wal_);
}

void TabletRole::monitor_stalls(std::span<const std::unique_ptr<Shard>> shards, Home& place) {
  std::vector<rpc::ConnectionHost*> hosts;
  for (const auto& shard : shards) hosts.push_back(shard->host.get());
  stalls_ = std::make_shared<StallMonitor>(*shards.front()->services, place, std::move(hosts));
  place.stalls = stalls_.get();
}

void TabletRole::start_work(const Services& home, rpc::Channel& coordinator, const Options& options) {
  coordinator_ = &coordinator;
  maintenance_ = std::make_unique<Maintenance>(home, *directories_, *stores_, options, metrics_);
  maintenance_->start(coordinator, [this] { inventory_->persist_in_background(); });
  kv_snapshots_ = std::make_unique<KvSnapshots>(
      home, coordinator, options,
      metrics_.scope("fluss_tabletserver", {{"server_id", fmt::format("{}", home.facts().server)}}));
  kv_snapshots_->start();
  tiering_ = std::make_unique<LogTiering>(
      home, coordinator, *home_peers_, options,
      metrics_.scope("fluss_tabletserver", {{"server_id", fmt::format("{}", home.facts().server)}}));
  tiering_->start();
  table_metrics_ = std::make_unique<TableMetrics>(home, options, metrics_);
  table_metrics_->start();
}

Task<void> TabletRole::hand_over() {
  if (coordinator_ == nullptr) co_return;
  async::EventLoop& loop = runtime_.loop(0);
  proto::ControlledShutdownRequest request;
  request.set_tablet_server_id(options_.get(option::kTabletServerId));
  request.set_tablet_server_epoch(0);  // Fluss's servers send nothing else
  request.set_incarnation(life().incarnation.value);
  for (int32_t tries = options_.get(option::kShutdownMaxRetries); tries > 0; --tries) {
    const auto answer = co_await rpc::call<rpc::ApiKey::kControlledShutdown>(
        *coordinator_, request, async::Deadline::after(loop, kHandOverTimeout));
    if (answer.ok() && answer->remaining_leader_buckets().empty()) co_return;
    log_info("server", "controlled shutdown has not moved all leaders yet remaining={} reason={}",
             answer.ok() ? answer->remaining_leader_buckets_size() : -1,
             answer.ok() ? "no other replica is eligible" : answer.error().message);
    if (tries > 1) co_await async::sleep_for(loop, options_.get(option::kShutdownRetryInterval));
  }
}

Task<void> TabletRole::stop_work() {
  if (wal_ != nullptr) co_await wal_->stop();
  if (table_metrics_ != nullptr) co_await table_metrics_->stop();
  if (tiering_ != nullptr) co_await tiering_->stop();
  if (kv_snapshots_ != nullptr) co_await kv_snapshots_->stop();
  if (maintenance_ != nullptr) co_await maintenance_->stop();
  if (failures_ != nullptr) co_await failures_->stop();
  if (membership_ != nullptr) co_await membership_->stop();
  if (stalls_ != nullptr) co_await stalls_->stop();
}

Task<Status> TabletRole::close_directories() {
  if (directories_ == nullptr) co_return Status();
  // Without this write the records are lower bounds, as after a crash.
  if (inventory_ != nullptr) (void)co_await inventory_->persist(kLastInventoryTimeout);
  co_return co_await directories_->shut_down(runtime_.loop(0));
}

Task<void> TabletRole::close_inventory() {
  if (inventory_ != nullptr) co_await inventory_->stop();
}

Status TabletRole::health() const {
  if (membership_ != nullptr) STROM_TRY(membership_->health());
  auto offline = directories_->offline();
  return offline ? Status(*offline) : Status();
}

}  // namespace strom::server
