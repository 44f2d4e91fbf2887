// SimServer: a whole server on a simulated machine, with a metadata store that outlives it: one of its own,
// or that of a cluster. Started, stopped and crashed from outside of the world's loops.
#pragma once

#include <memory>

#include "kv/memory_stores.h"
#include "metastore/simulated.h"
#include "server/server.h"
#include "tests/sim/sim_client.h"

namespace strom::sim {

class SimObjectStore;

struct ServerSettings {
  size_t shards = 1;
  std::string segment_bytes = "1024m";
  bool sync_before_ack = false;
  int32_t min_in_sync = 1;
  kv::MemoryFaults state_faults = {};
  // Of a server among others.
  std::string machine = kServer;
  server::Roles roles = {};
  int32_t id = 0;  // tablet-server.id
  int32_t replication_factor = 1;
  std::string max_lag = "30 s";     // of a replica that is in sync
  std::string fetch_bytes = "1mb";  // that a follower gets at once, of one bucket
  std::string flush_interval = "500 ms";
  std::string snapshot_interval = "";      // if set, KV snapshots go to the directory "remote"
  SimObjectStore* object_store = nullptr;  // if set, log segments and KV snapshots go there
  bool read_through = true;
  bool fast_failover = true;
  std::string preferred_leader_delay = "0 s";  // tests find leaders where they left them
  coordinator::LakePort* lake = nullptr;       // if set, tables can enable the lake
  coordinator::IngestPort* ingest = nullptr;   // if set, pipelines run
  bool kafka = false;                          // Kafka clients connect to port 9092
  bool writes_descriptors = false;
  bool checks_transaction_numbers = true;
  std::map<std::string, std::string> options = {};  // these take precedence
};

// How often the server syncs its logs and writes the recovery points down, unless told otherwise.
inline constexpr async::Duration kFlushInterval = std::chrono::milliseconds(500);

class SimServer {
 public:
  // `cluster`: the metadata store that all its servers share, which outlives them.
  SimServer(async::SimWorld& world, const ServerSettings& settings,
            metastore::SimMetastoreService* cluster = nullptr);
  ~SimServer();

  // Runs the world until the server answers.
  Status start();
  // Starts, and crashes after `delay` if it does not answer before.
  void start_and_crash(async::Duration delay, async::Crash kind);
  Status stop();
  void crash(async::Crash kind);

  // --- what an event of the world may do, while others are started or stopped
  // The process is dead at once, also one that is being started. stop() clears up what is left of it.
  void kill(async::Crash kind);
  bool killed() const { return runtime_ != nullptr && runtime_->crashed(); }
  // Until resume(); without effect unless it runs.
  void pause();
  void resume() { machine_.resume(); }
  // It runs, and is neither dead nor paused.
  bool responds() const { return server_ != nullptr && machine_.responds(runtime_->process()); }

  bool running() const { return server_ != nullptr; }
  server::Server& server() { return *server_; }                // while it runs
  const MetricRegistry& metrics() const { return *metrics_; }  // likewise
  async::EventLoop& home_loop() { return runtime_->loop(0); }  // likewise
  // Its data directory is offline.
  bool failed() const { return !server_->health().ok(); }
  async::Instant started_at() const { return started_at_; }
  async::SimMachine& machine() { return machine_; }
  int32_t id() const { return options_.get(option::kTabletServerId); }
  metastore::SimMetastoreService& metadata() { return store_; }

 private:
  using Started = Result<std::unique_ptr<server::Server>>;
  void boot();
  async::Task<Started> begin();
  Status end();

  async::SimWorld& world_;
  Options options_;
  kv::MemoryFaults state_faults_;
  server::Roles roles_;
  SimObjectStore* object_store_;
  coordinator::LakePort* lake_;
  coordinator::IngestPort* ingest_;
  bool writes_descriptors_;
  bool checks_transaction_numbers_;
  async::SimMachine& machine_;
  std::unique_ptr<metastore::SimMetastoreService> own_store_;  // null in a cluster
  metastore::SimMetastoreService& store_;
  std::unique_ptr<async::SimRuntime> runtime_;
  std::unique_ptr<MetricRegistry> metrics_;
  std::unique_ptr<server::Server> server_;
  bool ending_ = false;
  async::Instant started_at_;
};

}  // namespace strom::sim
