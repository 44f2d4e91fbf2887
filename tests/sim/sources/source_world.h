// SourceWorld: a cluster with one table of the columns id, value and note, and C++ clients on machines of
// their own. Used from outside of the world's loops.
#pragma once

#include <deque>

#include "client/admin.h"
#include "client/source_writer.h"
#include "tests/sim/object_store.h"
#include "tests/sim/sim_cluster.h"

namespace strom::sim {

class SourceWorld {
 public:
  struct Shape {
    int32_t servers = 1;  // each has a replica of every bucket
    int32_t buckets = 1;
    bool keyed = true;
    bool remote = false;  // whether log segments and KV snapshots are uploaded
    std::string segment_bytes = "1024m";
    std::map<std::string, std::string> options = {};  // of the servers
  };
  struct Client {
    async::SimMachine* machine;
    std::unique_ptr<async::SimRuntime> runtime;
    std::unique_ptr<client::Connection> connection;
  };
  // The values that the log gives each ID in turn, with kDeleted for a deletion.
  using Histories = std::map<int64_t, std::vector<int64_t>>;
  static constexpr int64_t kDeleted = -1;

  SourceWorld(uint64_t seed, Shape wanted);
  ~SourceWorld();

  Client& add_client();
  client::Connection& connection() { return *clients_.front().connection; }
  async::Deadline until() { return async::Deadline::after(connection().loop(), std::chrono::minutes(5)); }
  template <class T>
  T run(async::Task<T> task) {
    return sim::run(world, connection().loop(), std::move(task));
  }
  // Runs a function that does not wait on the first client's loop.
  Status call(std::function<Status()> function);

  void create_table();
  // The world closes the writer.
  Result<client::SourceWriter*> open(client::SourceWriterOptions options = {});
  std::vector<format::RowValue> logged_rows();
  Histories histories();
  model::TableBucket bucket(int32_t id) const { return {table_, std::nullopt, model::BucketId(id)}; }

  // From now on, bucket() and the calls below mean this table, which has at least the shape's buckets.
  void watch(model::TableId table) { table_ = table; }
  // Waits until each bucket has all replicas in sync.
  void settle();
  // Cuts the power of all tablet servers at once, restarts them, and accepts the loss.
  void lose_power();
  // Restarts the only tablet server without its logs and KV stores, and accepts the loss.
  void lose_files();

  const model::TablePath path{"fluss", "target"};
  const Shape shape;
  async::SimWorld world;
  SimObjectStore store{world};
  SimCluster cluster;

 private:
  void accept_loss();

  std::deque<Client> clients_;
  std::vector<std::unique_ptr<client::SourceWriter>> writers_;
  model::TableId table_;
};

inline format::RowValue source_row(int64_t id, int64_t value, format::Value note = "note") {
  return {{id, value, std::move(note)}};
}

}  // namespace strom::sim
