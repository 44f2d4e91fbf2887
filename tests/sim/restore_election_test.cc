// All servers die, and return late and in any order, some with an old or empty disk. Every acknowledged row
// that a disk, the remote log or a KV snapshot has must return, with or without a restore of the metadata.
#include <gtest/gtest.h>

#include "async/sim_net.h"
#include "tests/sim/diskless/diskless_cluster.h"
#include "tests/sim/file_faults.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

class LateServers : public DisklessCluster {
 public:
  LateServers(uint64_t seed, bool is_keyed)
      : DisklessCluster(seed, {.server = {.segment_bytes = seed % 4 < 2 ? "1kb" : "1mb",
                                          .options = {{"log.replica.min-in-sync-replicas-number",
                                                       seed % 2 == 0 ? "1" : "2"}}}}),
        is_keyed_(is_keyed),
        bucket_(is_keyed ? create_keyed() : create_replicated("t").front()) {
    append_some();
    for (int32_t id = 0; id < 3; ++id) {
      server(id).stop().value();
      old_disks_[id] = copy_files(server(id), kDataDir);
      append_some();
      server(id).start().value();
      await_replicas();
    }
    append_some();
    world.run_for(3s);
  }

  int32_t any_server() { return static_cast<int32_t>(world.random(0, 2)); }

  // Remote storage keeps an ISR without one follower, which then returns. The leader takes batches that no
  // other server gets, and its successor acknowledges fewer.
  void outdate_isr_and_diverge() {
    const int32_t deposed = leader(bucket_);
    SimServer& follower = server((deposed + 1) % 3);
    follower.stop().value();
    world.run_for(3s);
    store.begin_outage();
    follower.start().value();
    await_replicas();
    const auto machine = [&](int32_t step) { return server((deposed + step) % 3).machine().name(); };
    for (const int32_t step : {1, 2}) world.fabric().cut(machine(0), machine(step));
    std::vector<Batch> batches;
    Putter unanswered = new_putter();
    for (int i = 0; i < 6; ++i) {
      if (is_keyed_) {
        EXPECT_FALSE(send_put(next_put(unanswered), 50ms));
      } else {
        begin_send(deposed, batches.emplace_back(next_batch(bucket_)));
      }
      world.run_for(50ms);
    }
    server(deposed).crash(async::Crash::kProcess);
    for (size_t i = 0, count = world.random(1, 6); i < count; ++i) is_keyed_ ? put() : deliver(batches[i]);
    kill_all();
    for (const int32_t step : {1, 2}) world.fabric().heal(machine(0), machine(step));
    store.end_outage();
  }

  void kill_all() {
    replicas.read();
    std::vector all{&servers.coordinator(), &servers.standby(), &server(0), &server(1), &server(2)};
    std::erase_if(all, [](SimServer* one) { return !one->running(); });
    for (SimServer* one : all) one->kill(async::Crash::kProcess);
    for (SimServer* one : all) one->crash(async::Crash::kProcess);
    servers.metadata().expire_sessions();
  }

  void replace_disk(int32_t id) {
    const bool is_old = world.chance(0.7);
    replace_files(server(id), kDataDir, is_old ? old_disks_[id] : FileCopies());
    if (!is_old) emptied_.emplace_back(id);
  }

  void restore() {
    servers.metadata().tree() = {};
    const auto plan = take_over().value();
    const auto metadata = servers.metadata().connect(loop());
    run(server::backup::import_nodes(*metadata, {}, plan.nodes)).value();
    run(metadata->close()).value();
  }

  void start_late(const std::set<int32_t>& given_up, bool is_restored) {
    const model::Offset survived = history.known_end(bucket_);
    servers.coordinator().start().value();
    for (int32_t i = 0, first = any_server(); i < 3; ++i) {
      if (given_up.contains((first + i) % 3)) continue;
      if (i > 0 && world.chance(0.6)) world.run_for(50s);
      EXPECT_TRUE(!is_restored || leader(bucket_) < 0) << "a replica has not reported";
      server((first + i) % 3).start().value();
    }
    if (is_restored && !emptied_.empty()) {
      // The election may take the empty disks for failed mounts. Giving them up loses no row.
      for (const int32_t id : given_up) emptied_.emplace_back(id);
      wait_for("a leader", [&] {
        if (health().contains("--without")) (void)elect_without(emptied_);
        return leader(bucket_) >= 0;
      });
    } else if (!given_up.empty()) {
      const int32_t id = *given_up.begin();
      wait_for("the remedy",
               [&] { return health().contains(fmt::format("--without {} --accept-loss", id)); });
      EXPECT_EQ(elect_without({model::ServerId(id)}).value(), 1U);
    }
    for (const int32_t id : given_up) server(id).start().value();
    await_replicas();
    is_keyed_ ? check_keys(survived) : inspector.read_all(Loss::kNothing);
    replicas.read();
  }

 private:
  struct Putter {
    model::WriterId id;
    model::BatchSequence next{0};
  };
  struct Put {
    model::WriterId writer;
    model::BatchSequence sequence;
    int32_t key = 0;
    int64_t value = 0;
  };

  template <class T>
  T call(async::Task<T> task) {
    return sim::run(world, inspector.client().loop(), std::move(task));
  }

  Result<size_t> elect_without(std::vector<model::ServerId> ids) {
    const server::Services& services = servers.coordinator().server().services();
    const auto elect = [ids = std::move(ids)](server::Home& home) {
      return home.salvage->elect_without(ids);
    };
    return sim::run(world, services.loop(), services.home(elect));
  }

  // The inspector does not watch it, because a snapshot that outlives all logs leaves a gap in the changelog.
  model::TableBucket create_keyed() {
    SimClient& client = inspector.client();
    const model::TablePath path{"sim", "t"};
    client.set_table_properties({});
    call(client.create_database(path.database)).value();
    call(client.create_keyed_table(path, 1)).value();
    const model::TableBucket bucket{call(client.table_id(path)).value(), std::nullopt, model::BucketId(0)};
    replicas.watch({bucket});
    return bucket;
  }

  Putter new_putter() {
    Result<model::WriterId> id = Error{ErrorCode::kNetwork, "not requested"};
    wait_for("a writer ID", [&] { return (id = call(inspector.client().init_writer())).ok(); });
    return {id.value()};
  }

  // Values rise, and none deletes its row.
  Put next_put(Putter& putter) {
    history.sent_put(bucket_, putter.id, putter.next);
    return {putter.id, std::exchange(putter.next, putter.next.next()),
            static_cast<int32_t>(world.random(0, KeyedTable::kRows - 1)), last_value_ += 5};
  }

  // Returns whether it was acknowledged.
  bool send_put(const Put& put, std::chrono::milliseconds timeout) {
    rpc::PutKvRequest request{.acks = -1, .table = bucket_.table, .timeout = timeout};
    request.buckets.push_back(
        {.bucket = bucket_.bucket, .records = table_.batch(put.writer, put.sequence, put.key, put.value)});
    const auto response = call(inspector.client().put(std::move(request)));
    if (!response.ok() || response->buckets.at(0).error) return false;
    const model::Offset end = response->buckets[0].log_end_offset.value();
    history.acked_put(bucket_, put.writer, put.sequence, end);
    acked_[end] = put;
    return true;
  }

  void put() {
    const Put next = next_put(putter_);
    wait_for("an acknowledgement", [&] { return send_put(next, 3s); });
  }

  // A key has a later value than its last surviving put only if the changelog goes on after that.
  void check_keys(model::Offset survived) {
    rpc::LookupRequest request{.table = bucket_.table};
    request.buckets.push_back({.bucket = bucket_.bucket});
    for (int32_t key = 0; key < KeyedTable::kRows; ++key) request.buckets[0].keys.push_back(table_.key(key));
    std::vector<int64_t> found;
    wait_for("a lookup", [&] {
      const auto response = call(inspector.client().lookup(request));
      if (!response.ok() || response->buckets.at(0).error) return false;
      for (const auto& row : response->buckets[0].values)
        found.push_back(row ? table_.value(row->view()).value() : 0);
      return true;
    });
    if (!history.ok()) return;
    std::vector<int64_t> expected(found.size());
    for (const auto& [end, put] : acked_) {
      if (end <= survived) expected.at(static_cast<size_t>(put.key)) = put.value;
    }
    const model::Offset end = call(inspector.client().latest_offset(bucket_)).value();
    EXPECT_GE(end, survived);
    if (end == survived) EXPECT_EQ(found, expected);
    for (size_t key = 0; key < found.size(); ++key) EXPECT_GE(found[key], expected[key]) << "key " << key;
  }

  SimServer& server(int32_t id) { return servers.tablet_server(id); }
  void append_some() {
    for (auto left = world.random(1, 12); left > 0; --left) is_keyed_ ? put() : append(bucket_);
    // The history learns a changelog's batches by reading them, before they are tiered.
    replicas.read();
  }
  void await_replicas() {
    wait_for("equal replicas", [&] { return replicas.all_same(); });
  }

  const bool is_keyed_;
  const model::TableBucket bucket_;
  const KeyedTable table_;
  Putter putter_ = new_putter();
  int64_t last_value_ = 1;
  std::map<model::Offset, Put> acked_;  // The key is the changelog's end after the put.
  std::map<int32_t, FileCopies> old_disks_;
  std::vector<model::ServerId> emptied_;
};

void restore_late_servers(bool is_keyed) {
  for (const uint64_t seed : seeds(24, 1000)) {
    SCOPED_TRACE(run_again(seed));
    LateServers cluster(seed, is_keyed);
    if (cluster.world.chance(0.6)) cluster.outdate_isr_and_diverge();
    cluster.kill_all();
    for (int32_t id = 0; id < 3; ++id) {
      if (cluster.world.chance(0.4)) cluster.replace_disk(id);
    }
    std::set<int32_t> given_up;
    if (cluster.world.chance(0.25)) given_up.insert(cluster.any_server());
    cluster.replicas.expect_survivors(given_up);
    cluster.restore();
    cluster.start_late(given_up, true);
  }
}

TEST(LateServers, ARestoreKeepsEveryRowThatADiskHas) { restore_late_servers(false); }
TEST(LateServers, ARestoreKeepsEveryKeyThatADiskOrSnapshotHas) { restore_late_servers(true); }

TEST(LateServers, ARestartWithOneOldDiskKeepsEveryRow) {
  for (const uint64_t seed : seeds(12, 400)) {
    SCOPED_TRACE(run_again(seed));
    LateServers cluster(seed, seed % 3 == 0);
    cluster.kill_all();
    cluster.replace_disk(cluster.any_server());
    cluster.start_late({}, false);
  }
}

}  // namespace
}  // namespace strom::sim
