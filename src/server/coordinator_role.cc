#include "server/coordinator_role.h"

#include "async/backoff.h"
#include "async/join.h"
#include "base/logging.h"
#include "base/uuid.h"
#include "coordinator/crash_detector.h"
#include "coordinator/ingest/pipelines.h"
#include "coordinator/lake/lake.h"
#include "coordinator/leader_monitor.h"
#include "coordinator/plan.h"
#include "coordinator/stall/detector.h"
#include "metastore/cluster_store.h"
#include "model/features.h"
#include "model/node_paths.h"
#include "server/access/own_login.h"
#include "server/backup/backup.h"
#include "server/backup/deferred_deletions.h"
#include "server/cluster/peers.h"
#include "server/coordinator/control_client.h"
#include "server/coordinator/dropped_tables.h"
#include "server/coordinator/recorded_log.h"
#include "server/coordinator/replacements.h"
#include "server/refill/rebuilds.h"
#include "server/refill/refills.h"
#include "server/stall/coordinator_monitor.h"
#include "server/storage/sealed_logs.h"
#include "server/wal/keeper.h"

namespace strom::server {

using async::Task;
using coordinator::to_buffer;
using metastore::Operation;
namespace node_paths = model::node_paths;

namespace {

// After failures: twice as long each time. Until somebody leads, buckets whose leader dies have none.
constexpr async::Duration kFirstPause = std::chrono::seconds(1);
constexpr async::Duration kLongestPause = std::chrono::seconds(4);
constexpr async::Duration kTakeMetricsEvery = std::chrono::seconds(5);

coordinator::Settings coordinator_settings(const Options& options, const ServerFacts& facts) {
  return {.default_bucket_number = options.get(option::kDefaultBucketNumber),
          .default_replication_factor = options.get(option::kDefaultReplicationFactor),
          .max_partition_num = options.get(option::kMaxPartitionNum),
          .max_bucket_num = options.get(option::kMaxBucketNum),
          .allow_log_tables = options.get(option::kAllowCreateLogTables),
          .allow_kv_tables = options.get(option::kAllowCreateKvTables),
          .snapshots_retained = static_cast<size_t>(options.get(option::kKvSnapshotsRetained)),
          .remote_data_dir = facts.remote_data_dir,
          .options = options,
          .standalone = facts.standalone};
}

// Where a child process reaches this server.
std::string own_address(const Options& options, const std::vector<model::Endpoint>& endpoints) {
  const auto internal =
      std::ranges::find(endpoints, options.get(option::kInternalListenerName), &model::Endpoint::listener);
  const model::Endpoint& own = internal != endpoints.end() ? *internal : endpoints.front();
  if (own.host.find_first_not_of("0.:") == std::string::npos) return fmt::format("localhost:{}", own.port);
  const bool needs_brackets = own.host.contains(':') && !own.host.starts_with('[');
  return needs_brackets ? fmt::format("[{}]:{}", own.host, own.port)
                        : fmt::format("{}:{}", own.host, own.port);
}

coordinator::Remote::Config remote_config(const Options& options, const ServerFacts& facts) {
  coordinator::Remote::Config config{options.get(option::kKvSnapshotLeaseCheckInterval),
                                     options.get(option::kProducerOffsetsTtl),
                                     options.get(option::kProducerOffsetsCleanupInterval)};
  if (facts.deletions != nullptr)
    config.await_deletions = std::bind_front(&backup::DeferredDeletions::until_deleted, facts.deletions);
  return config;
}

}  // namespace

// From one election to the next.
struct CoordinatorRole::Term {
  Term(const Services& home, Home& place, const Options& options, const model::CoordinatorAddress& address,
       const MetricScope& metrics, rpc::Channel* own)
      : peers(connect(home, options)),
        data_peers(connect(home, options)),
        control(
            [this, own, self = home.facts().server](model::ServerId server) {
              return own != nullptr && server == self ? own : &peers.tablet_server(server);
            },
            address.endpoints, static_cast<size_t>(options.get(option::kMaxRequestSize).bytes)),
        coordinator(
            home.runtime(), home.loop(), place.metastore, *home.facts().remote, control,
            {coordinator_settings(options, home.facts()), address,
             options.get(option::kAutoPartitionCheckInterval),
             coordinator::EventMetrics(metrics.child("event")),
             [this](const std::vector<Operation>& writes) { return backup.on_commit(writes); },
             [this] { return backup.await_descriptors(); }, [this] { return backup.check_not_outdated(); }}),
        remote(home.runtime(), home.loop(), *home.facts().remote, coordinator,
               remote_config(options, home.facts())),
        salvage(home.loop(), coordinator, control,
                [this](model::ServerId server) { return read_recorded_ends(coordinator.store(), server); }),
        leaders(home.loop(), coordinator, control,
                {options.get(option::kPreferredLeaderDelay),
                 [&place](model::ServerId server) { return read_sealed_ends(place.metastore, server); }}),
        crashes(home.runtime().network(), home.loop(), coordinator, control,
                options.get(option::kInternalListenerName)),
        stalls(home.loop(), coordinator, control, metastore::stall_timeout(options), metrics),
        lake(home.runtime(), home.loop(),
             {*home.facts().remote, coordinator, control, home.facts().lake,
              own_address(options, address.endpoints)}),
        backup(home, coordinator, channels(peers, own), metrics),
        dropped(home, {coordinator, salvage, lake, channels(peers, own)}, metrics),
        replacements(home, {coordinator, salvage, lake, channels(peers, own)}, dropped),
        refills(home, coordinator, lake, {dropped, replacements}, channels(data_peers, own)),
        pipelines({home.runtime(), home.loop(), coordinator, home.facts().ingest,
                   own_address(options, address.endpoints), metrics, [this] { backup.checkpoint_soon(); },
                   &control}),
        rebuilds(home, {coordinator, pipelines, dropped, replacements, channels(data_peers, own)}),
        wal(home, coordinator, backup) {}

  Peers connect(const Services& home, const Options& options) {
    return {home.runtime().network(),
            home.loop(),
            options.get(option::kInternalListenerName),
            {.tablet_server = [this](model::ServerId server) { return endpoints_of(server); },
             .coordinator = [] { return std::vector<model::Endpoint>(); }},
            {.identity = *home.facts().identity, .security = home.facts().tls->peer_security()}};
  }

  static ServerChannels channels(Peers& through, rpc::Channel* own) {
    return [&through, own](model::ServerId server) -> rpc::Channel& {
      return own != nullptr ? *own : through.tablet_server(server);
    };
  }

  std::vector<model::Endpoint> endpoints_of(model::ServerId server) const {
    const auto found = coordinator.state().servers.find(server);
    return found == coordinator.state().servers.end() ? std::vector<model::Endpoint>()
                                                      : found->second.endpoints;
  }

  Task<void> stop() {
    pipelines.request_stop();
    co_await lake.stop();
    co_await pipelines.stop();
    co_await dropped.stop();
    co_await replacements.stop();
    co_await refills.stop();
    co_await rebuilds.stop();
    co_await backup.stop();
    co_await wal.stop();
    co_await salvage.stop();
    co_await leaders.stop();
    co_await remote.stop();
    co_await coordinator.stop();
    co_await crashes.stop();
    co_await stalls.stop();
    co_await peers.close();
    co_await data_peers.close();
  }

  Peers peers;
  Peers data_peers;  // No control request waits behind rows.
  RpcControlClient control;
  coordinator::Coordinator coordinator;
  coordinator::Remote remote;
  coordinator::Salvage salvage;
  coordinator::LeaderMonitor leaders;
  coordinator::CrashDetector crashes;
  coordinator::StallDetector stalls;
  coordinator::Lake lake;
  server::backup::Backup backup;
  DroppedTables dropped;
  Replacements replacements;
  Refills refills;
  coordinator::Pipelines pipelines;
  Rebuilds rebuilds;
  WalKeeper wal;
};

CoordinatorRole::CoordinatorRole(const Services& home, Home& place, const Options& options,
                                 MetricRegistry& metrics, rpc::Channel* own)
    : home_(home),
      place_(place),
      options_(options),
      registry_(metrics),
      own_(own),
      address_{make_uuid(home.runtime().random(), home.runtime().random()), home.facts().endpoints},
      metric_scope_(
          metrics.scope("fluss_coordinator", {{"server_id", fmt::format("{}", home.facts().server)}})),
      metrics_(metric_scope_),
      election_(home.loop(), place.metastore, address_.id),
      monitor_(home.runtime().network(), home.loop(), place.metastore, election_,
               {.own = address_,
                .listener = options.get(option::kInternalListenerName),
                .evicts = options.get(option::kFastFailover),
                .not_queued =
                    [&place] {
                      if (place.coordinator != nullptr)
                        place.coordinator->resign("it is no longer in the election queue");
                    }}),
      settled_(home.loop()),
      scope_(home.loop()) {}

Task<Status> CoordinatorRole::start() {
  if (own_ == nullptr) {
    monitor_.start();
    own_stalls_ = std::make_shared<CoordinatorMonitor>(home_, place_, options_, election_, address_.id);
    own_stalls_->start();
  }
  scope_.spawn(stand());
  scope_.spawn(keep_metrics());
  while (!first_outcome_) co_await settled_.wait(async::Deadline{});
  co_return *first_outcome_;
}

void CoordinatorRole::settle(Status outcome) {
  if (first_outcome_) return;
  first_outcome_ = std::move(outcome);
  settled_.notify_all();
}

void CoordinatorRole::session_expired() {
  ++lost_sessions_;
  if (place_.coordinator != nullptr) place_.coordinator->resign("the metadata store session has ended");
}

Task<void> CoordinatorRole::stop() {
  scope_.request_stop();
  co_await monitor_.stop();
  if (own_stalls_ != nullptr) co_await own_stalls_->stop();
  co_await scope_.stop();
}

Task<void> CoordinatorRole::stand() {
  async::Backoff backoff({kFirstPause, kLongestPause});
  while (!scope_.stopping()) {
    const Status ended = co_await take_part();
    if (ended.ok()) backoff.reset();
    if (ended.ok() || scope_.stopping()) continue;
    if (!first_outcome_ && ended.code() != ErrorCode::kNotCoordinatorLeader) {
      settle(ended);  // the process does not start
      break;
    }
    log_warn("coordinator", "failed to become active coordinator, retrying reason={}", ended.error().message);
    co_await async::sleep_for(scope_.loop(), backoff.next(0), &scope_.stop_source());
  }
}

Task<Status> CoordinatorRole::take_part() {
  const uint64_t lost_sessions = lost_sessions_;
  STROM_CO_TRY(co_await withdraw());
  // Perhaps it is there already, of this session, or of one before that the store has not ended yet.
  const std::string entry = node_paths::coordinator_id(address_.id);
  const Buffer registration = to_buffer(model::with_supported_features(address_.to_json()));
  STROM_CO_TRY(co_await place_.metastore.commit(
      {Operation::remove_tree(entry), Operation::create_ephemeral(entry, registration)}));
  STROM_CO_TRY(co_await election_.win(scope_.stop_source(), [this] {
    log_info("coordinator", "running as standby coordinator id={}", address_.id);
    settle(Status());
  }));
  // The place of such a session goes while this coordinator leads, and others would try to lead all the time.
  if (lost_sessions != lost_sessions_) co_return Status();
  co_return co_await lead();
}

// What this process still has of its last term would keep others from leading.
Task<Status> CoordinatorRole::withdraw() {
  const std::string path(node_paths::kActiveCoordinator);
  const auto active = STROM_CO_TRY(co_await place_.metastore.get(path));
  if (active && active->data == to_buffer(address_.to_json()))
    STROM_CO_TRY(co_await place_.metastore.commit({Operation::remove(path, active->version)}));
  co_return co_await election_.leave();
}

Task<Status> CoordinatorRole::lead() {
  const uint64_t lost_sessions = lost_sessions_;
  const auto term = std::make_shared<Term>(home_, place_, options_, address_, metric_scope_, own_);
  place_.coordinator = {term, &term->coordinator};
  place_.remote = {term, &term->remote};
  place_.salvage = {term, &term->salvage};
  place_.lake = {term, &term->lake};
  place_.backup = {term, &term->backup};
  place_.pipelines = {term, &term->pipelines};
  place_.wal = {term, &term->wal};
  place_.dropped = {term, &term->dropped};
  place_.replacements = {term, &term->replacements};
  place_.refills = {term, &term->refills};
  place_.rebuilds = {term, &term->rebuilds};
  term->backup.start_descriptors();
  if (own_ == nullptr && options_.get(option::kFastFailover)) term->crashes.start();
  if (own_ == nullptr) term->stalls.start();
  const Status began = co_await term->coordinator.start();
  if (began.ok()) {
    monitor_.recheck();  // it may have been evicted before it was active
    if (lost_sessions != lost_sessions_) session_expired();
    term->remote.start();
    term->salvage.start();
    term->leaders.start();
    if (home_.facts().lake != nullptr) home_.facts().lake->set_login(own_login(home_.facts()));
    term->lake.start();
    term->backup.start(own_address(options_, address_.endpoints));
    term->pipelines.start();
    term->wal.start();
    term->dropped.start();
    term->replacements.start();
    term->refills.start();
    term->rebuilds.start();
    settle(Status());
    co_await term->coordinator.until_resigned(scope_.stop_source());
  }
  // The work of a term may take long to end, above all where remote files are deleted. Others, if there are
  // any, need not wait for that.
  std::optional<async::Started<Status>> withdrawn;
  if (own_ == nullptr && !scope_.stopping()) withdrawn.emplace(scope_.loop(), withdraw());
  co_await term->stop();
  if (withdrawn) (void)co_await withdrawn->join();  // if it failed, the next term begins with it
  place_.coordinator = nullptr;
  place_.remote = nullptr;
  place_.salvage = nullptr;
  place_.lake = nullptr;
  place_.backup = nullptr;
  place_.pipelines = nullptr;
  place_.wal = nullptr;
  place_.dropped = nullptr;
  place_.replacements = nullptr;
  place_.refills = nullptr;
  place_.rebuilds = nullptr;
  metrics_.take(term->coordinator);
  co_return began;
}

Task<void> CoordinatorRole::keep_metrics() {
  while (co_await async::sleep_for(scope_.loop(), kTakeMetricsEvery, &scope_.stop_source()) ==
         async::WaitResult::kTimeout) {
    if (const auto coordinator = place_.coordinator) metrics_.take(*coordinator);
    if (own_ == nullptr) registry_.sample();  // else the tablet server does
  }
}

}  // namespace strom::server
