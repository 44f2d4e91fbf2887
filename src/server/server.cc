#include "server/server.h"

#include "base/data_dirs.h"
#include "base/logging.h"
#include "coordinator/lake/lake.h"
#include "coordinator/restore_election.h"
#include "metastore/follow.h"
#include "metastore/lasting.h"
#include "model/cluster_marker.h"
#include "model/local_paths.h"
#include "model/node_paths.h"
#include "model/topic.h"
#include "objectstore/s3_file_system.h"
#include "rpc/activities.h"
#include "rpc/in_process_channel.h"
#include "server/access/server_access.h"
#include "server/access/server_addresses.h"
#include "server/backup/apis.h"
#include "server/backup/backup.h"
#include "server/backup/copy_destination.h"
#include "server/backup/deferred_deletions.h"
#include "server/backup/directory.h"
#include "server/backup/restore_copy.h"
#include "server/backup/restore_new_cluster.h"
#include "server/backup/spool_adoption.h"
#include "server/cluster/callers.h"
#include "server/cluster/cluster_id.h"
#include "server/cluster/readiness.h"
#include "server/cluster/server_tls.h"
#include "server/cluster/store_moves.h"
#include "server/core/batch_order.h"
#include "server/core/client_faults.h"
#include "server/core/costs.h"
#include "server/core/fetch_session_pool.h"
#include "server/core/handlers.h"
#include "server/core/id_ranges.h"
#include "server/groups/restored_offsets.h"
#include "server/groups_lifecycle.h"
#include "server/ingest/pipeline_apis.h"
#include "server/kafka_lifecycle.h"
#include "server/metadata/metadata_reader.h"
#include "server/metadata/server_list.h"
#include "server/schemas/apis.h"
#include "server/stall/stall_monitor.h"
#include "server/status/status_service.h"
#include "server/status/store_health.h"
#include "server/storage/new_root.h"
#include "server/storage/remote_storage.h"
#include "server/transactions_lifecycle.h"
#include "server/wal/keeper.h"

namespace strom::server {

using async::Task;
namespace node_paths = model::node_paths;

namespace {

// How the process's file handles are shared out. The metadata store and all else get the rest.
struct Handles {
  size_t files = 0;  // segment and index files that are kept open
  size_t connections = 0;
};

Handles share_out(size_t all, size_t store_connections) {
  constexpr size_t kMostFiles = 8192;
  constexpr size_t kMostOthers = 256;
  const size_t files = std::min(all / 2, kMostFiles);
  const Handles shares{files,
                       all - files - std::min(all / 8, kMostOthers) - std::min(all / 8, store_connections)};
  if (files < kMostFiles) {
    log_warn("server",
             "low file descriptor limit, raise `ulimit -n` ulimit={} open_segment_files={} preferred={} "
             "max_connections={}",
             all, files, kMostFiles, shares.connections);
  }
  return shares;
}

rpc::Limits rpc_limits(const Options& options, size_t connections, size_t shards) {
  rpc::Limits limits;
  limits.max_connections = std::min(limits.max_connections, std::max<size_t>(connections / shards, 1));
  limits.max_request_size = static_cast<size_t>(options.get(option::kMaxRequestSize).bytes);
  limits.max_requests_per_connection = static_cast<size_t>(options.get(option::kMaxQueuedRequests));
  limits.max_idle = options.get(option::kConnectionMaxIdleTime);
  limits.patience = std::min(limits.patience, limits.max_idle);  // silence within a frame is silence, too
  // Half of the memory for data is divided among the shards, and they borrow from the other half.
  const auto requests = static_cast<size_t>(options.get(option::kRequestMemory).bytes);
  const auto answers = static_cast<size_t>(options.get(option::kAnswerMemory).bytes);
  limits.write_bytes = requests / 2 / shards;
  limits.write_pool = std::make_shared<async::BudgetPool>(requests / 2);
  limits.answer_bytes = answers / 2 / shards;
  limits.answer_pool = std::make_shared<async::BudgetPool>(answers / 2);
  limits.other_bytes = static_cast<size_t>(options.get(option::kControlMemory).bytes) / shards;
  return limits;
}

// What ApiVersions says; nothing for both.
std::optional<rpc::ServerType> server_type(const Roles& roles) {
  if (roles.both()) return std::nullopt;
  return roles.coordinator ? rpc::ServerType::kCoordinator : rpc::ServerType::kTablet;
}

// A coordinator tells of itself when it has read the state, which takes a while, and to one server after the
// other. Clients are to find it from the moment on that it has its epoch.
Task<Status> learn_coordinator(const Services& services) {
  const auto leading =
      STROM_CO_TRY(co_await services.home([](Home& home) { return read_coordinator(home.metastore); }));
  if (!leading) co_return Status();
  for (size_t shard = 0; shard < services.tablet_shards(); ++shard) {
    co_await services.tablet(
        shard,
        [address = ServerAddress{leading->endpoints, std::nullopt}](TabletShard& tablet) {
          tablet.metadata.set_coordinator(address);
          return true;
        },
        false);
  }
  co_return Status();
}

// The first requests after a restore find leaders, as after any other start.
Task<void> await_restored_leaders(const coordinator::Coordinator& coordinator, async::EventLoop& loop) {
  constexpr auto kElectionPatience = std::chrono::seconds(5);
  constexpr auto kElectionPoll = std::chrono::milliseconds(10);
  bool was_restored = false;
  for (const async::Instant until = loop.now() + kElectionPatience; loop.now() < until;) {
    bool waits = false;
    coordinator.state().each_bucket([&](const coordinator::BucketPlace& place, const model::TableBucket&) {
      waits |= coordinator::awaits_restore_election(place.bucket->leadership);
    });
    was_restored |= waits;
    if (!waits && (!was_restored || coordinator.pending_leaders() == 0)) break;
    co_await async::sleep_for(loop, kElectionPoll);
  }
}

Task<Result<Slice>> dispatch_lookup(const Shard& shard, std::shared_ptr<const rpc::ConnectionInfo> connection,
                                    Slice body) {
  rpc::RequestContext context{.connection = std::move(connection),
                              .api = rpc::ApiKey::kLookup,
                              .version = rpc::api_row(rpc::ApiKey::kLookup).max_version,
                              .deadline = async::Deadline::after(shard.loop, std::chrono::seconds(30))};
  rpc::Response response = co_await shard.dispatcher.dispatch(std::move(context), std::move(body));
  if (!response.ok()) co_return response.error();
  co_return response.body().flatten();
}

}  // namespace

Server::Server(async::Runtime& runtime, const Options& options, MetricRegistry& metrics, Roles roles)
    : runtime_(runtime), options_(options), metrics_(metrics), roles_(roles) {
  facts_.server =
      roles.tablet_server ? model::ServerId(options.get(option::kTabletServerId)) : model::kNoServer;
}

Server::~Server() = default;

Task<Result<std::unique_ptr<Server>>> Server::start(async::Runtime& runtime, const Options& options,
                                                    MetricRegistry& metrics, Backends backends, Roles roles) {
  std::unique_ptr<Server> server(new Server(runtime, options, metrics, roles));
  const Status started = co_await server->start(std::move(backends));
  if (started.ok()) co_return server;
  Status stopped = co_await server->stop();
  if (!stopped.ok()) log_warn("server", "graceful shutdown failed reason={}", stopped.error().message);
  co_return started.error();
}

Task<Status> Server::start(Backends backends) {
  facts_.standalone = roles_.both();
  facts_.client_faults = std::make_shared<ClientFaults>();
  facts_.activities = std::make_shared<rpc::Activities>(runtime_.clock());
  facts_.batch_order = std::make_shared<BatchOrder>(facts_.standalone);
  if (roles_.tablet_server) {
    facts_.fetch_sessions = std::make_shared<FetchSessionPool>(
        static_cast<size_t>(options_.get(option::kFetchSessionMemory).bytes),
        metrics_.scope("strom", {{"server_id", fmt::format("{}", facts_.server)}}));
  }
  facts_.lake = backends.lake;
  facts_.catalog = backends.catalog;
  facts_.rack = options_.get(option::kTabletServerRack);
  facts_.max_request_bytes = static_cast<size_t>(options_.get(option::kMaxRequestSize).bytes);
  facts_.metric_registry = &metrics_;
  facts_.ingest = backends.ingest;
  facts_.identity = &identity_;
  facts_.writes_descriptors = backends.writes_descriptors;
  access_ = STROM_CO_TRY(ServerAccess::open(runtime_, options_, roles_.both(), metric_scope()));
  facts_.access = &access_->control();
  tls_ = STROM_CO_TRY(ServerTls::open(options_, metric_scope()));
  facts_.tls = tls_.get();
  const bool exports_health = backends.exports_health;
  STROM_CO_TRY(co_await open_storage(std::move(backends)));
  if (tablet_ == nullptr) STROM_CO_TRY(listen());
  make_shards();
  shards_[0]->scope.spawn(tls_->watch(runtime_, shards_[0]->scope));
  shards_[0]->scope.spawn(
      export_store_metrics(*metastore_, metrics_.scope("strom_metadata"), shards_[0]->scope));
  if (store_check_ != nullptr)
    shards_[0]->scope.spawn(watch_store_generation(*remote_, *store_check_, shards_[0]->scope));
  if (facts_.s3 != nullptr) shards_[0]->scope.spawn(watch_s3(*facts_.s3, shards_[0]->scope));
  if (facts_.deletions != nullptr)
    shards_[0]->scope.spawn(facts_.deletions->run(*metastore_, shards_[0]->scope));
  shards_[0]->scope.spawn(facts_.failed_deletions->run(*verified_remote_, *metastore_, shards_[0]->scope));
  if (tablet_ != nullptr && facts_.writes_descriptors) {
    write_fence_ = std::make_unique<backup::WriteFence>(facts_, *metastore_, shards_[0]->scope);
    home_->await_fence_check = [this] { return write_fence_->await_check(); };
    STROM_CO_TRY(co_await write_fence_->start());
    shards_[0]->groups->scope.spawn(clamp_restored_groups(*shards_[0]->groups));
  }
  STROM_CO_TRY(co_await start_roles());
  if (exports_health) shards_[0]->scope.spawn(status_->export_health(HealthMetrics(metrics_, options_)));
  co_return Status();
}

Result<std::unique_ptr<fs::FileSystem>> Server::open_remote(std::optional<size_t> connections) {
  auto files = uses_s3(options_) ? open_s3(runtime_, options_, cost_metrics(facts_), connections)
                                 : open_other_remote_(runtime_, options_.get(option::kRemoteDataDir));
  if (files.ok()) (*files)->use_budget(remote_ != nullptr ? remote_->budget() : transfer_budget(options_));
  return files;
}

Task<Status> Server::open_storage(Backends backends) {
  open_other_remote_ = std::move(backends.open_remote);
  remote_ = STROM_CO_TRY(open_remote(std::nullopt));
  facts_.remote_data_dir = remote_->root();
  const Handles handles =
      share_out(runtime_.disk().max_handles(),
                uses_s3(options_) ? static_cast<size_t>(options_.get(option::kS3MaxConnections)) : 0);
  max_connections_ = handles.connections;
  // The cluster ID is checked before the data directories are opened, because opening modifies them.
  ClusterStorage storage{.runtime = runtime_, .remote = *remote_};
  if (roles_.tablet_server) storage.data_dirs = STROM_CO_TRY(data_dirs(options_));
  STROM_CO_TRY(co_await open_metastore(std::move(backends.open_metastore), storage));
  if (uses_s3(options_)) facts_.s3 = &dynamic_cast<objectstore::S3FileSystem&>(*remote_);
  auto verified = std::make_unique<VerifiedRemote>(std::move(remote_), identity_);
  verified_remote_ = verified.get();
  facts_.failed_deletions = &verified->failed_deletions();
  facts_.store_activity = &verified->activity();
  remote_ = std::move(verified);
  STROM_CO_TRY(prepare_backup());
  STROM_CO_TRY(co_await backup::check_apart_from_original(*remote_, runtime_.loop(0), *metastore_,
                                                          backup::written_locations(options_, *remote_)));
  STROM_CO_TRY(co_await verified_remote_->load_original_roots(*metastore_, facts_.backup_dir));
  facts_.remote = remote_.get();
  if (roles_.tablet_server) {
    tablet_ = std::make_unique<TabletRole>(runtime_, options_, metrics_);
    if (!backends.checks_transaction_numbers) tablet_->ignore_transaction_numbers();
    STROM_CO_TRY(co_await tablet_->open_directories(facts_.server, handles.files));
    facts_.life = tablet_->life();
    // A clone of the disks that fails here has not stamped the real server's log inventory.
    STROM_CO_TRY(co_await tablet_->claim_id(*metastore_, facts_.server));
    STROM_CO_TRY(listen());
    STROM_CO_TRY(
        co_await backup::adopt_spool(storage, tablet_->directories(), *metastore_, identity_.cluster_id()));
    STROM_CO_TRY(co_await tablet_->open_stores(*metastore_, std::move(backends.make_stores)));
    // The logs of an offline directory were not matched with the metadata, so it gets no markers.
    for (const auto& offline : tablet_->directories().missing()) std::erase(storage.data_dirs, offline.path);
    co_await record_cluster_id(storage, *metastore_, identity_.cluster_id());
  }
  co_await record_store_generation(storage, store_generation_);
  co_return Status();
}

Status Server::prepare_backup() {
  facts_.backup_dir = STROM_TRY(backup::backup_root(options_, *remote_));
  if (const std::string& copies = options_.get(option::kBackupCopyDir); !copies.empty()) {
    const auto checked = backup::copy_destination(copies, options_, *remote_);
    if (!checked.ok()) return in_context(checked.error(), "strom.backup.copy.dir");
  }
  if (facts_.backup_dir.empty()) return {};
  auto deferred = std::make_unique<backup::DeferredDeletions>(runtime_.loop(0), std::move(remote_));
  facts_.deletions = deferred.get();
  remote_ = std::move(deferred);
  return {};
}

Task<Status> Server::open_metastore(OpenMetastore open, const ClusterStorage& storage) {
  const std::string& data_dir = options_.get(option::kDataDir);
  std::unique_ptr<async::DirectoryLock> lock;  // an embedded store is in the data directory
  if (roles_.both()) {
    STROM_CO_TRY(runtime_.disk().create_directories(data_dir));
    lock = STROM_CO_TRY(runtime_.disk().lock(async::join_path(data_dir, model::local_paths::kLockFile)));
  }
  if (!roles_.both()) store_check_ = std::make_unique<StoreCheck>(runtime_.loop(0), identity_, facts_.server);
  metastore_ = STROM_CO_TRY(co_await metastore::open_lasting(
      runtime_.loop(0),
      [this, open = std::move(open), first = &storage,
       directory = async::join_path(data_dir, model::local_paths::kMetadataStore)]() mutable {
        return admit_session(open(runtime_, runtime_.loop(0), directory), std::exchange(first, nullptr));
      }));
  co_return Status();
}

// `first` is the storage that the first session is compared with. Later ones are compared with the first.
Task<Result<std::unique_ptr<metastore::Metastore>>> Server::admit_session(
    Task<Result<std::unique_ptr<metastore::Metastore>>> opening, const ClusterStorage* first) {
  auto session = STROM_CO_TRY(co_await std::move(opening));
  if (first != nullptr) {
    if (const Status joined = co_await join_cluster(*first, *session); !joined.ok()) {
      (void)co_await session->close();  // The reason for the refusal matters more.
      co_return joined.error();
    }
  }
  if (store_check_ == nullptr) co_return session;
  co_return co_await store_check_->admit(std::move(session));
}

Task<Status> Server::join_cluster(const ClusterStorage& storage, metastore::Metastore& store) {
  STROM_CO_TRY(co_await check_used_features(store, identity_));
  STROM_CO_TRY(co_await verify_s3(storage.remote, options_, store, runtime_.loop(0)));
  Result<std::string> cluster = co_await check_cluster_id(storage, store);
  // An unfinished restore from a copy has marked the directories, and has a remedy of its own.
  if (cluster.code() == ErrorCode::kInvalidConfig)
    STROM_CO_TRY(co_await backup::check_no_unfinished_attempt(storage.remote, runtime_.loop(0)));
  identity_.set_cluster_id(STROM_CO_TRY(std::move(cluster)));
  STROM_CO_TRY(co_await check_new_root(storage.remote, store, runtime_.loop(0)));
  store_generation_ = STROM_CO_TRY(co_await check_store_generation(storage, store));
  if (store_check_ != nullptr) store_check_->note_generation(store_generation_);
  co_return Status();
}

Status Server::listen() {
  for (const Listener& bound : options_.get(option::kBindListeners)) {
    if (options_.is_kafka_listener(bound.name)) {
      if (!roles_.tablet_server) continue;
      STROM_TRY(check_kafka_options(options_));
    }
    auto listener =
        STROM_TRY(runtime_.network().listen(runtime_.loop(0), {bound.address.host, bound.address.port}));
    model::Endpoint endpoint{bound.name, bound.address.host, listener->local().port};
    for (const Listener& told : options_.get(option::kAdvertisedListeners)) {
      if (told.name != bound.name) continue;
      endpoint.host = told.address.host;
      if (told.address.port != 0) endpoint.port = told.address.port;
    }
    facts_.endpoints.push_back(std::move(endpoint));
    listeners_.emplace_back(bound.name, std::move(listener));
  }
  return {};
}

MetricScope Server::metric_scope() const {
  return metrics_.scope(roles_.tablet_server ? "fluss_tabletserver" : "fluss_coordinator",
                        {{"server_id", fmt::format("{}", facts_.server)}});
}

void Server::make_shards() {
  std::vector<TabletShard*> tablets;
  std::vector<async::TaskScope*> tablet_scopes;
  for (size_t i = 0; i < runtime_.shards(); ++i) {
    shards_.push_back(
        std::make_unique<Shard>(runtime_, i, options_.get(option::kInternalListenerName), server_type(roles_),
                                Peers::Config{.identity = identity_, .security = tls_->peer_security()}));
    if (tablet_ == nullptr) continue;
    tablet_->add_parts(*shards_.back(), i, facts_.server);
    tablets.push_back(&shards_.back()->tablet->shared);
    if (!roles_.coordinator) tablets.back()->coordinator = &shards_.back()->peers.coordinator();
    tablets.back()->write_gate = facts_.write_gate.get();
    tablet_scopes.push_back(&shards_.back()->scope);
  }
  home_ = std::make_unique<Home>(Home{*metastore_, runtime_.loop(0)});
  if (tablet_ != nullptr) home_->directories = &tablet_->directories();
  homes_ = std::make_unique<async::Sharded<Home>>(std::vector{home_.get()}, std::vector{&shards_[0]->scope});
  tablets_ = std::make_unique<async::Sharded<TabletShard>>(std::move(tablets), std::move(tablet_scopes));
  const MetricScope scope = metric_scope();
  const rpc::RpcMetrics rpc_metrics(scope);
  const rpc::Limits limits = rpc_limits(options_, max_connections_, shards_.size());
  std::vector<rpc::ConnectionHost*> hosts;
  std::vector<async::TaskScope*> host_scopes;
  const auto registry = schemas::make_registry(*home_, facts_, options_);
  for (size_t i = 0; i < shards_.size(); ++i) {
    Shard& shard = *shards_[i];
    shard.services = std::make_unique<Services>(runtime_, i, *homes_, *tablets_, shard.metadata, facts_);
    if (tablet_ != nullptr) {
      tablet_->connect(shard, scope);
      serve_tablet_apis(shard.dispatcher, *shard.services);
      serve_groups(shard, options_, metrics_);
      serve_transactions(shard, options_, scope);
      backup::serve_flush(shard.dispatcher, *shard.services);
    }
    serve_admin_apis(shard.dispatcher, *shard.services);
    schemas::serve_registry(shard.dispatcher, *shard.services, registry, roles_.coordinator);
    if (i == 0) {
      status_ =
          std::make_unique<StatusService>(*shard.services, *home_, shard.dispatcher, roles_.coordinator);
    }
    status_->serve(shard.dispatcher, *shard.services);
    if (roles_.coordinator) serve_coordinator_apis(shard.dispatcher, *shard.services);
    if (roles_.coordinator) serve_refills(shard.dispatcher, *shard.services);
    serve_identity(shard.dispatcher, *shard.services, roles_.coordinator);
    if (roles_.coordinator) backup::serve_operator_apis(shard.dispatcher, *shard.services);
    if (roles_.coordinator) serve_pipeline_apis(shard.dispatcher, *shard.services);
    if (roles_.coordinator) serve_wal_tails(shard.dispatcher, *shard.services);
    shard.host = std::make_unique<rpc::ConnectionHost>(shard.loop, i, shard.dispatcher, limits, rpc_metrics);
    hosts.push_back(shard.host.get());
    host_scopes.push_back(&shard.scope);
    access_->protect(*shard.host, shard.dispatcher, *shard.services, limits.max_connections);
    if (tablet_ != nullptr && options_.get(option::kKafkaEnabled)) serve_kafka(shard, options_, scope);
  }
  status_->set_connection_hosts({std::move(hosts), std::move(host_scopes)});
  status_->set_registry(registry);
  if (roles_.coordinator) shards_[0]->scope.spawn(schemas::keep_copies(*registry, shards_[0]->scope));
  home_->access = &access_->open_store(*metastore_);
}

Task<Status> Server::start_roles() {
  own_channel_ = std::make_unique<rpc::InProcessChannel>(
      shards_[0]->dispatcher, rpc::ConnectionInfo{.peer = "this process",
                                                  .listener = options_.get(option::kInternalListenerName),
                                                  .session = {.internal = true},
                                                  .client_software = std::string(rpc::kMemberSoftware)});
  const Services& home = *shards_[0]->services;
  if (roles_.coordinator) {
    coordinator_ = std::make_unique<CoordinatorRole>(home, *home_, options_, metrics_,
                                                     roles_.tablet_server ? own_channel_.get() : nullptr);
  }
  metastore_->on_session_expired([this] {
    if (tablet_ != nullptr) tablet_->session_expired();
    if (coordinator_ != nullptr) coordinator_->session_expired();
    if (readiness_ != nullptr) readiness_->session_expired();
  });
  dynamic_options_ = std::make_unique<DynamicOptions>(
      options_, home, std::bind_front(&AccessStore::apply_options, home_->access));
  home_->options = dynamic_options_.get();
  STROM_CO_TRY(co_await dynamic_options_->refresh());
  follow(node_paths::kDynamicConfig, [this] { return dynamic_options_->refresh(); });
  watch_identity();
  STROM_CO_TRY(co_await home_->access->start(dynamic_options_->current()));
  if (access_->is_secured()) follow(auth::kAccessChangesPath, [this] { return home_->access->refresh(); });
  if (!roles_.coordinator)
    follow(node_paths::kActiveCoordinator, [&home] { return learn_coordinator(home); });
  if (!roles_.both()) watch_cluster();
  rpc::Channel& coordinator = roles_.coordinator ? *own_channel_ : shards_[0]->peers.coordinator();
  if (tablet_ != nullptr) {
    tablet_->add_wal(shards_, *metastore_, coordinator, std::bind_front(&Server::open_remote, this));
    home_->wal_service = tablet_->wal();
    if (!roles_.both()) tablet_->monitor_stalls(shards_, *home_);
  }
  // Orders of a coordinator elsewhere come through the door; alone, it opens when the replicas have their
  // roles.
  if (!roles_.both()) accept();
  if (tablet_ != nullptr) STROM_CO_TRY(co_await tablet_->enter_cluster(facts_));
  if (coordinator_ != nullptr) STROM_CO_TRY(co_await coordinator_->start());
  if (tablet_ != nullptr) {
    tablet_->start_work(home, coordinator, dynamic_options_->current());
    home_->log_tiering = &tablet_->log_tiering();
    home_->kv_snapshots = &tablet_->kv_snapshots();
  }
  if (const int32_t port = options_.get(option::kTestControlPort); port != 0) {
    test_port_ = STROM_CO_TRY(TestPort::open(home, home_->kv_snapshots, port));
    test_port_->start();
  }
  if (roles_.both()) STROM_CO_TRY(co_await accept_standalone());
  co_return Status();
}

Task<Status> Server::accept_standalone() {
  if (const auto active = home_->coordinator) co_await await_restored_leaders(*active, home_->loop);
  if (const auto backup = home_->backup; backup != nullptr && write_fence_ != nullptr) {
    co_await backup->await_descriptors();
    STROM_CO_TRY(co_await write_fence_->read_verdict());
  }
  // After a restore, no write may take an offset that the lake already covers.
  constexpr auto kLakeCheckPatience = std::chrono::seconds(5);
  if (const auto lake = home_->lake)
    co_await lake->verifier().await_first_pass(async::Deadline::after(home_->loop, kLakeCheckPatience));
  accept();
  co_return Status();
}

void Server::watch_identity() {
  async::TaskScope& scope = shards_[0]->scope;
  verified_remote_->configure(dynamic_options_->current());
  for (const std::string_view path : {node_paths::kDynamicConfig, model::ClusterMarker::kRemoteRootsNode})
    follow(path, [this] { return refresh_remote_roots(); });
  scope.spawn(verified_remote_->keep_checking(scope));
  if (!roles_.tablet_server) scope.spawn(report_refused_servers(*metastore_, identity_, scope));
}

Task<Status> Server::refresh_remote_roots() {
  STROM_CO_TRY(co_await dynamic_options_->refresh());
  verified_remote_->configure(dynamic_options_->current());
  co_return co_await verified_remote_->refresh(*metastore_, shards_[0]->scope);
}

void Server::watch_cluster() {
  const auto keep_spare = [this](WriterIds::Counter counter) {
    if (tablet_ != nullptr)
      shards_[0]->scope.spawn(keep_spare_ids(*home_, runtime_.clock(), counter, shards_[0]->scope));
  };
  keep_spare({node_paths::kWriterIdCounter, kWriterIdsPerMillisecond});
  if (options_.get(option::kKafkaEnabled))
    keep_spare({node_paths::kProducerIdCounter, model::Producer::kIdsPerMillisecond});
  const std::string& listener = options_.get(option::kInternalListenerName);
  if (!roles_.tablet_server) {
    server_list_ = std::make_unique<ServerList>(*metastore_, shards_[0]->scope);
    home_->servers = server_list_.get();
    for (const std::string_view path : {node_paths::kTabletServerIds, node_paths::kActiveCoordinator})
      follow(path, [this] { return server_list_->refresh(); });
  }
  readiness_ = std::make_unique<Readiness>(services(), *home_, listener);
  home_->readiness = readiness_.get();
  follow_server_addresses(runtime_, *metastore_, access_->control(), shards_[0]->scope);
}

Task<Result<Slice>> Server::look_up(async::EventLoop& caller,
                                    std::shared_ptr<const rpc::ConnectionInfo> connection,
                                    model::TableBucket bucket, Slice request) const {
  const size_t owner = services().owner(bucket);
  auto work = [&shard = *shards_[owner], connection = std::move(connection),
               request = std::move(request)](TabletShard&) mutable {
    return dispatch_lookup(shard, std::move(connection), std::move(request));
  };
  return tablets_->on(caller, owner, std::move(work), Services::stopping);
}

Task<Status> Server::check_ready(async::EventLoop& caller) const {
  if (readiness_ == nullptr) co_return Status();
  STROM_CO_TRY(co_await services().home_from(
      caller, [](Home& home) { return home.stalls != nullptr ? home.stalls->check_ready() : Status(); }));
  co_return co_await services().home_from(caller, [](Home& home) { return home.readiness->check(); });
}

void Server::follow(std::string_view path, std::function<Task<Status>()> take) {
  async::TaskScope& scope = shards_[0]->scope;
  scope.spawn(metastore::follow(*metastore_, std::string(path), scope, std::move(take)));
}

void Server::accept() {
  std::vector<rpc::ConnectionHost*> hosts;
  for (auto& shard : shards_) hosts.push_back(shard->host.get());
  for (rpc::ConnectionHost* host : hosts) host->know(hosts);
  for (auto& [name, listener] : listeners_) {
    const bool internal = name == options_.get(option::kInternalListenerName);
    acceptors_.push_back(std::make_unique<rpc::Acceptor>(
        runtime_.loop(0), std::move(listener), hosts,
        rpc::Acceptor::Options{.listener_name = name,
                               .internal = internal,
                               .tls = tls_->listener(name),
                               .other_protocol = options_.is_kafka_listener(name)}));
    acceptors_.back()->start();
  }
  listeners_.clear();
}

}  // namespace strom::server
