#include "tests/sim/sim_server.h"

#include "tests/sim/object_store.h"

namespace strom::sim {

using async::Task;
using namespace std::chrono_literals;

namespace {

Options options_of(const ServerSettings& settings) {
  std::vector<OptionSetting> lines = {
      {"bind.listeners", fmt::format("FLUSS://{}:9123", settings.machine), "test"},
      {"tablet-server.id", fmt::format("{}", settings.id), "test"},
      {"default.replication.factor", fmt::format("{}", settings.replication_factor), "test"},
      {"data.dir", "data", "test"},
      {"log.segment.file-size", settings.segment_bytes, "test"},
      {"log.index.file-size", "4kb", "test"},
      {"log.index.interval-size", "64b", "test"},
      {"log.flush.offset.checkpoint-interval", settings.flush_interval, "test"},
      {"log.replica.high-watermark.checkpoint-interval", "300 ms", "test"},
      {"log.replica.min-in-sync-replicas-number", fmt::format("{}", settings.min_in_sync), "test"},
      {"log.replica.max-lag-time", settings.max_lag, "test"},
      {"log.replica.fetch.max-bytes-for-bucket", settings.fetch_bytes, "test"},
      {"server.data-disk.check-interval", "200 ms", "test"},
      {"server.data-disk.write-limit-ratio", "0.5", "test"},
      {"server.data-disk.write-recover-ratio", "0.4", "test"},
      {"strom.fast-failover.enabled", settings.fast_failover ? "true" : "false", "test"},
      {"strom.preferred-leader.delay", settings.preferred_leader_delay, "test"},
      {"strom.scrub.interval", "700 ms", "test"},
      {"strom.log.sync-before-ack", settings.sync_before_ack ? "true" : "false", "test"}};
  if (!settings.snapshot_interval.empty()) {
    lines.push_back({"kv.snapshot.interval", settings.snapshot_interval, "test"});
    lines.push_back({"remote.data.dir", "remote", "test"});
  }
  if (settings.object_store != nullptr) {
    lines.push_back({"remote.data.dir", "remote", "test"});  // an S3 URI would open a real transport
    lines.push_back({"remote.log.task-interval-duration", "400 ms", "test"});
    lines.push_back({"strom.remote.read-through", settings.read_through ? "true" : "false", "test"});
    lines.push_back({"strom.remote.merge-size", "16mb", "test"});
    lines.push_back({"strom.remote.cache-size", "16kb", "test"});
    lines.push_back({"kv.snapshot.interval", "1 s", "test"});
  }
  if (settings.kafka) {
    lines.push_back({"kafka.enabled", "true", "test"});
    lines.push_back(
        {"bind.listeners", fmt::format("FLUSS://{0}:9123,KAFKA://{0}:9092", settings.machine), "test"});
  }
  if (settings.lake != nullptr) lines.push_back({"datalake.format", "paimon", "test"});
  for (const auto& [key, value] : settings.options) lines.push_back({key, value, "test"});
  return Options::from_settings(lines).value();
}

Task<Result<std::unique_ptr<metastore::Metastore>>> connect(metastore::SimMetastoreService& store,
                                                            async::SimRuntime& runtime) {
  co_return store.connect(runtime);
}

}  // namespace

SimServer::SimServer(async::SimWorld& world, const ServerSettings& settings,
                     metastore::SimMetastoreService* cluster)
    : world_(world),
      options_(options_of(settings)),
      state_faults_(settings.state_faults),
      roles_(settings.roles),
      object_store_(settings.object_store),
      lake_(settings.lake),
      ingest_(settings.ingest),
      writes_descriptors_(settings.writes_descriptors),
      checks_transaction_numbers_(settings.checks_transaction_numbers),
      machine_(world.add_machine(settings.machine, settings.shards)),
      own_store_(cluster == nullptr ? std::make_unique<metastore::SimMetastoreService>(world) : nullptr),
      store_(cluster == nullptr ? *own_store_ : *cluster) {}

SimServer::~SimServer() { STROM_CHECK(!running(), "the server was not stopped"); }

void SimServer::boot() {
  runtime_ = machine_.boot();
  metrics_ = std::make_unique<MetricRegistry>();
}

Task<SimServer::Started> SimServer::begin() {
  return server::Server::start(*runtime_, options_, *metrics_,
                               {.open_metastore = [this](async::Runtime&, async::EventLoop&,
                                                         std::string) { return connect(store_, *runtime_); },
                                .make_stores =
                                    [this](async::Runtime& runtime, log::FileCache&) {
                                      return kv::make_memory_stores(runtime.disk(), state_faults_);
                                    },
                                .open_remote =
                                    [this](async::Runtime& runtime, const std::string& root) {
                                      return object_store_ != nullptr ? object_store_->open(*runtime_)
                                                                      : fs::open_file_system(runtime, root);
                                    },
                                .lake = lake_,
                                .writes_descriptors = writes_descriptors_,
                                .ingest = ingest_,
                                .checks_transaction_numbers = checks_transaction_numbers_},
                               roles_);
}

Status SimServer::start() {
  boot();
  Started started = run(world_, runtime_->loop(0), begin());
  Status status;
  if (started.ok()) {
    server_ = std::move(*started);
    if (killed()) status = make_error(ErrorCode::kNetwork, "the process was killed while it started");
  } else {
    status = started.error();
  }
  if (!status.ok()) (void)end();
  started_at_ = world_.now();
  return status;
}

void SimServer::start_and_crash(async::Duration delay, async::Crash kind) {
  boot();
  std::optional<Started> started;
  {
    async::TaskScope scope(runtime_->loop(0));
    runtime_->loop(0).post([&] { scope.spawn(keep_result(begin(), started)); });
    world_.run_until([&] { return started.has_value(); }, delay);
    if (!started) kill(kind);
    const bool ended = world_.run_until([&] { return started && scope.running() == 0; }, 1h);
    STROM_CHECK(ended, "a start does not end after a crash; seed {}", world_.seed());
  }
  if (started->ok()) server_ = std::move(**started);
  if (server_ != nullptr) return crash(kind);
  (void)end();
}

Status SimServer::stop() { return end(); }

void SimServer::crash(async::Crash kind) {
  kill(kind);
  (void)end();  // what it says of its disk is true, and expected
}

void SimServer::kill(async::Crash kind) {
  machine_.crash(kind);
  if (runtime_ != nullptr) store_.note_crash(runtime_->loop(0));
}

void SimServer::pause() {
  if (server_ != nullptr && !ending_) machine_.pause();
}

Status SimServer::end() {
  ending_ = true;
  machine_.resume();
  Status stopped;
  if (server_ != nullptr) stopped = run(world_, runtime_->loop(0), server_->stop());
  server_.reset();
  world_.run_for(100ms);  // calls of workers that nobody waits for
  runtime_.reset();
  metrics_.reset();
  ending_ = false;
  return stopped;
}

}  // namespace strom::sim
