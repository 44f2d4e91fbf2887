// KeyedCluster: two coordinators and three tablet servers whose sessions outlast any test, a primary-key
// table with one bucket, and a model of its rows. For tests of failover. Used from outside of the world's
// loops.
#pragma once

#include "tests/sim/keyed_table.h"
#include "tests/sim/object_store.h"
#include "tests/sim/sim_cluster.h"

namespace strom::sim {

class KeyedCluster {
 public:
  // Snapshots go to the object store. The replication factor is 3 unless `replicas` says otherwise.
  explicit KeyedCluster(uint64_t seed, ServerSettings settings = {}, int32_t replicas = 3);
  ~KeyedCluster();

  async::SimWorld& world() { return world_; }
  SimCluster& cluster() { return cluster_; }
  SimObjectStore& store() { return store_; }
  SimServer& server(int32_t id) { return cluster_.tablet_server(id); }
  SimClient& admin() { return client_; }
  const model::TablePath& path() const { return path_; }
  const model::TableBucket& bucket() const { return bucket_; }

  // --- as the metadata store has it
  model::LeaderAndIsr state() { return cluster_.leadership(bucket_).value(); }
  int32_t leader() { return state().leader.value; }
  int32_t standby() { return state().standby_replicas.at(0).value; }
  bool is_registered(int32_t id);
  // The first coordinator loses its connections to this server and gets no new ones, until
  // SimFabric::admit().
  void feign_crash(int32_t id);
  // Submits an event to the first coordinator.
  Status submit(coordinator::Event event);

  // One put with acks = -1 unless told otherwise; the model has it only if it succeeds with those.
  Status try_put(int32_t id, int64_t value, int32_t acks = -1);
  // Changes or deletes random rows, each until that is acknowledged.
  void write(int count);
  // The leader has exactly the rows of the model.
  void expect_rows();
  // The model, for a test that accepts the loss of rows.
  std::map<int32_t, int64_t>& rows() { return model_; }

  struct View {
    model::Offset start;
    model::Offset watermark;
    std::optional<model::Offset> standby;
    std::optional<int64_t> rows;  // of a leader
  };
  // Empty while the server has no replica.
  View view(int32_t id);
  // Runs the world until the condition holds, which may itself run the world. False after `limit`.
  bool eventually(const std::function<bool()>& holds, async::Duration limit = std::chrono::seconds(30));
  bool is_in_sync() { return state().isr.size() == 3 && state().eligible.empty(); }
  bool is_standby_current();

 private:
  static constexpr int32_t kKeys = 300;

  async::SimWorld world_;
  SimObjectStore store_{world_};
  SimCluster cluster_;
  SimClient client_{world_, "client", &cluster_};
  const model::TablePath path_{"db", "keyed"};
  const KeyedTable table_;
  model::TableBucket bucket_;
  std::map<int32_t, int64_t> model_;
  int64_t next_value_ = 1;
};

}  // namespace strom::sim
