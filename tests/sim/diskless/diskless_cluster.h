// DisklessCluster: two coordinators and some tablet servers on a simulated object store, with the clients
// and auditors that tests of diskless tables share. Its destructor fails the test if a promise was broken.
// Used from outside of the world's loops.
#pragma once

#include "server/backup/restore.h"
#include "tests/sim/clients.h"
#include "tests/sim/cluster_faults.h"
#include "tests/sim/diskless/wal_auditor.h"

namespace strom::sim {

struct DisklessSettings {
  int32_t servers = 3;
  std::string consolidation_interval = "1 s";
  async::Duration session_time = std::chrono::seconds(2);
  bool all_may_lose_power = true;  // false beside a replicated table
  ServerSettings server = {};
};

class DisklessCluster {
 public:
  using Buckets = std::vector<model::TableBucket>;
  struct Batch {
    model::TableBucket bucket;
    Slice bytes;
  };
  using Reply = std::shared_ptr<std::optional<Status>>;  // empty while the request is in flight

  explicit DisklessCluster(uint64_t seed, const DisklessSettings& settings = {});
  ~DisklessCluster();

  // These create log tables in the database "sim". Tables that `inspector` creates are diskless too.
  Buckets create(const std::string& table, int32_t buckets,
                 std::map<std::string, std::string> properties = {});
  Buckets create_replicated(const std::string& table);
  void audit(const Buckets& buckets) { wal.emplace(history, servers, store, buckets); }

  // Returns the next batch of an idempotent writer, which has one row of at least `bytes`.
  Batch next_batch(const model::TableBucket& bucket, size_t bytes = 0,
                   model::SchemaId schema = model::SchemaId(1));
  Reply begin_send(int32_t server, const Batch& batch, int32_t acks = -1);
  Status await(const Reply& reply);
  Status send(const Batch& batch) { return await(begin_send(leader(batch.bucket), batch)); }
  // Sends the batch until it is acknowledged.
  void deliver(const Batch& batch);
  void append(const model::TableBucket& bucket, int batches = 1);
  // The settings for fill_pipeline().
  static DisklessSettings pipelined();
  // Sends three batches to each bucket of the first one's leader, and returns them at a random time while
  // many objects are in flight. It leaves `store.travel_time` set, and with `errors` begins those.
  std::vector<Batch> fill_pipeline(const Buckets& buckets, bool errors);

  // These three read the metadata store.
  int32_t leader(const model::TableBucket& bucket) { return servers.leadership(bucket)->leader.value; }
  model::WalTail tail(const model::TableBucket& bucket) { return servers.leadership(bucket)->wal; }
  SimServer& server_of(const model::TableBucket& bucket) { return servers.tablet_server(leader(bucket)); }
  // Returns the URIs of all write-ahead objects.
  std::vector<std::string> objects() const;
  std::string health();

  // Submits an event to the active coordinator.
  Status submit(coordinator::Event event);
  Status add_column(const std::string& table);
  // Starts a rebalance that moves all buckets off the server.
  Status drain(int32_t server);
  // Kills the server, and empties its disk.
  static void destroy(SimServer& server);
  // Cuts the server off from the coordinators and the metadata store, but not from clients or the store.
  void set_partitioned(int32_t server, bool partitioned);

  // Kills all servers, and empties their disks and the metadata store.
  void destroy_all();
  // The two steps of a restore from nothing but the object store.
  Result<server::backup::RestorePlan> take_over(bool accept_loss = false);
  void start_from(const Result<server::backup::RestorePlan>& plan);

  // An operator's access to the store.
  fs::FileSystem& files() { return *files_; }
  async::EventLoop& loop() { return operator_->loop(0); }
  template <class T>
  T run(async::Task<T> task) {
    return sim::run(world, loop(), std::move(task));
  }

  // Runs the world and the auditors for a moment.
  void step();
  // Steps until the condition holds, which may itself run the world. A timeout is a violation.
  void wait_for(std::string_view what, const std::function<bool()>& holds);
  // Waits until the store has no write-ahead object, except those that arrived after their deletion.
  void wait_until_trimmed();
  // Lets the clients finish, and checks that each acknowledged row is there once.
  void check_rows();

  async::SimWorld world;
  History history{world};
  SimObjectStore store{world};
  SimCluster servers;
  Inspector inspector{world, history, &servers};
  Clients clients{world, history, &servers};
  Auditor replicas{world, history, servers};
  ClusterFaults faults;
  std::optional<WalAuditor> wal;
  bool expects_violation = false;  // of a test that has planted a fault

 private:
  struct Caller {
    Caller(async::SimWorld& world, const std::string& server) : client(world, "calls-" + server, server) {}
    SimClient client;
    async::TaskScope scope{client.loop()};
  };
  async::Task<Status> produce(SimClient& client, Batch batch, int32_t acks);

  std::unique_ptr<async::SimRuntime> operator_ = world.add_machine("operator").boot();
  std::unique_ptr<fs::FileSystem> files_ = store.open(*operator_).value();
  std::deque<Caller> callers_;  // one per tablet server
  model::WriterId writer_;
  std::map<model::TableBucket, int32_t> sequences_;
  async::Instant next_audit_;
  int added_columns_ = 0;
};

}  // namespace strom::sim
