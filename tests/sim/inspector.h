// Inspector: looks at a server that is back, before any other client may: every log from its first batch to
// its last, the epochs of its buckets, and whether the states of the primary-key table are what the changelog
// says (INV-6). Used from outside of the world's loops.
#pragma once

#include "tests/sim/history.h"
#include "tests/sim/keyed_table.h"
#include "tests/sim/sim_client.h"

namespace strom::sim {

class Inspector {
 public:
  Inspector(async::SimWorld& world, History& history, Whereabouts* cluster = nullptr)
      : world_(world), history_(history), client_(world, "inspector", cluster) {}

  SimClient& client() { return client_; }
  // All tables and partitions that it has made.
  const std::vector<model::PhysicalTablePath>& tables() const { return tables_; }
  // Makes the database and the table; the buckets that it has, each of which has a leader.
  std::vector<model::TableBucket> create(const model::TablePath& path, int32_t buckets,
                                         const std::vector<std::string>& partitions = {});
  // The same for a table of keyed_table.h.
  std::vector<model::TableBucket> create_keyed(const model::TablePath& path, int32_t buckets);
  // The server was started again: epochs have grown, the logs hold what they must.
  void after_restart(Loss loss);
  const std::vector<model::TableBucket>& keyed() const { return keyed_; }
  // One attempt to read a whole log.
  async::Task<Status> read_log(model::TableBucket bucket, Loss loss);
  // Reads all logs once more.
  void read_all(Loss loss);
  // Runs `task` again as long as it fails for a passing reason, for at most half a minute.
  template <class F>
  auto insist(F make_task);
  void close() { run(world_, client_.loop(), client_.close()); }

 private:
  std::vector<BucketState> led_buckets(const model::PhysicalTablePath& path);
  std::vector<model::TableBucket> watch(const std::vector<model::PhysicalTablePath>& tables);
  async::Task<Status> check_state(model::TableBucket bucket, KeyedTable::Rows expected);

  async::SimWorld& world_;
  History& history_;
  SimClient client_;
  std::vector<model::PhysicalTablePath> tables_;
  std::vector<model::TableBucket> buckets_;
  const KeyedTable keyed_table_;
  std::vector<model::TableBucket> keyed_;  // also in buckets_
};

}  // namespace strom::sim
