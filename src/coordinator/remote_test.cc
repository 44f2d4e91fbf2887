// Remote, on the simulator, with files on its disk: committing, leasing and deleting, across failures of the
// disk and restarts of the coordinator.
#include "coordinator/remote.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "async/sim.h"
#include "coordinator/control_testing.h"
#include "coordinator/coordinator_testing.h"
#include "fs/distant_files_testing.h"
#include "metastore/simulated.h"
#include "model/features.h"
#include "model/node_paths.h"
#include "model/remote_paths.h"

namespace strom::coordinator {
namespace {

using async::Task;
using model::BucketNumbers;
using model::KvSnapshot;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using namespace std::chrono_literals;

class RemoteTest : public ::testing::Test {
 protected:
  RemoteTest() { start(); }
  ~RemoteTest() override { stop(); }

  void start() {
    store_ = service_.connect(loop());
    Settings settings{.remote_data_dir = files_->root()};
    coordinator_ = std::make_unique<Coordinator>(*runtime_, loop(), *store_, *files_, control_,
                                                 Coordinator::Config{settings, {"c", {}}});
    EXPECT_TRUE(run(coordinator_->start()).ok());
    remote_ = std::make_unique<Remote>(*runtime_, loop(), *files_, *coordinator_, Remote::Config{});
    remote_->start();
  }
  void stop() {
    std::optional<bool> remote, coordinator;
    scope_.spawn(keep_end(remote_->stop(), &remote));
    STROM_CHECK(world_.run_until([&] { return remote.has_value(); }, 10min), "stop() does not end");
    scope_.spawn(keep_end(coordinator_->stop(), &coordinator));
    STROM_CHECK(world_.run_until([&] { return coordinator.has_value(); }, 10min), "stop() does not end");
    run(store_->close()).value();
    world_.run_for(1ms);
    remote_.reset();
    coordinator_.reset();
  }
  template <class T>
  T run(Task<T> task) {
    std::optional<T> result;
    scope_.spawn(keep(std::move(task), &result));
    STROM_CHECK(world_.run_until([&] { return result.has_value(); }, 10min), "the task does not end");
    return *std::move(result);
  }

  void create_table() {
    server_ = service_.connect(loop());
    run(server_->commit({metastore::Operation::create_ephemeral(
            model::node_paths::tablet_server(ServerId(0)),
            to_buffer(model::with_supported_features(model::TabletServerRegistration{}.to_json())))}))
        .value();
    world_.run_for(100ms);
    create_table("t");
  }
  void create_table(const std::string& name) {
    auto schema = model::SchemaBuilder().column("id", model::DataType::integer()).primary_key({"id"}).build();
    const CreateTable event{
        {"fluss", name},
        {.schema = schema.value(), .properties = {{std::string(model::kReplicationFactorKey), "1"}}}};
    ASSERT_EQ(run(coordinator_->submit(event)).code(), ErrorCode::kNone);
  }

  std::string bucket_dir() const { return bucket_dir(kBucket); }
  std::string bucket_dir(const TableBucket& bucket) const {
    const std::string table = bucket == kBucket ? "t" : "u";
    return files_->root() + "/" + model::remote_paths::kv_dir({{"fluss", table}, std::nullopt}, bucket);
  }
  // Uploads what a snapshot has of its own, and commits it; `shared` are names in the shared directory.
  Status take(int64_t id, std::vector<std::string> shared) { return take(kBucket, id, std::move(shared)); }
  Status take(const TableBucket& bucket, int64_t id, std::vector<std::string> shared) {
    KvSnapshot snapshot{.bucket = bucket,
                        .id = id,
                        .location = fmt::format("{}/snap-{}", bucket_dir(bucket), id),
                        .log_offset = model::Offset(id)};
    for (const std::string& name : shared) {
      const std::string path = bucket_dir(bucket) + "/shared/" + name;
      snapshot.shared.push_back({.path = path, .size = 1, .local_name = name});
      run(files_->write(loop(), path, Buffer(1))).value();
    }
    snapshot.exclusive.push_back({.path = snapshot.location + "/x", .size = 1, .local_name = "CURRENT"});
    run(files_->write(loop(), snapshot.exclusive.front().path, Buffer(1))).value();
    const State& state = coordinator_->state();
    return run(
        remote_->commit(snapshot, state.find_bucket(bucket)->bucket->leadership.leader_epoch, state.epoch));
  }
  std::vector<std::string> names(const std::string& directory) {
    std::vector<std::string> found;
    for (const auto& entry : run(files_->list(loop(), directory)).value()) found.push_back(entry.name);
    return found;
  }
  BucketNumbers missing_of_lease(int64_t snapshot) {
    return run(remote_->leases().acquire("reader", 1h, {{kBucket, snapshot}})).value();
  }
  void lease_snapshots_of_two_tables() {
    create_table();
    create_table("u");
    ASSERT_TRUE(take(1, {}).ok());
    ASSERT_TRUE(take(kOther, 1, {}).ok());
    ASSERT_THAT(run(remote_->leases().acquire("reader", 1h, {{kBucket, 1}, {kOther, 1}})).value(), IsEmpty());
  }
  std::string lease_dir() const { return files_->root() + "/" + model::remote_paths::kv_lease_dir("reader"); }
  async::EventLoop& loop() { return runtime_->loop(0); }

  const TableBucket kBucket{TableId(0), std::nullopt, BucketId(0)};
  const TableBucket kOther{TableId(1), std::nullopt, BucketId(0)};
  async::SimWorld world_{1};
  std::unique_ptr<async::SimRuntime> runtime_ = world_.add_machine("coordinator").boot();
  metastore::SimMetastoreService service_{world_};
  std::unique_ptr<fs::FileSystem> files_ = std::make_unique<fs::DistantFiles>(*runtime_);
  testing::RecordingControl control_{loop()};
  std::unique_ptr<metastore::Metastore> store_, server_;
  async::TaskScope scope_{loop()};
  std::unique_ptr<Coordinator> coordinator_;
  std::unique_ptr<Remote> remote_;
};

// Two snapshots stay. What only the ended one had is deleted, also of the files that snapshots share.
TEST_F(RemoteTest, DeletesWhatNoSnapshotNeeds) {
  create_table();
  ASSERT_EQ(take(1, {"a", "b"}).code(), ErrorCode::kNone);
  ASSERT_TRUE(take(2, {"b", "c"}).ok());
  ASSERT_TRUE(take(3, {"c", "d"}).ok());
  world_.run_for(5s);
  EXPECT_THAT(names(bucket_dir()), ElementsAre("shared", "snap-2", "snap-3"));
  EXPECT_THAT(names(bucket_dir() + "/shared"), ElementsAre("b", "c", "d"));
  EXPECT_THAT(names(bucket_dir() + "/snap-3"), ElementsAre("_METADATA", "x"));
  EXPECT_THAT(coordinator_->state().garbage, IsEmpty());
  EXPECT_THAT(control_.arrived(0), ::testing::Contains("snapshot 0/b0:2 epoch=0"));
}

// A refused snapshot leaves no document, and one that lies elsewhere is refused: its directory is deleted
// some day.
TEST_F(RemoteTest, RefusesBeforeItWrites) {
  create_table();
  ASSERT_TRUE(take(2, {}).ok());
  EXPECT_EQ(take(1, {}).code(), ErrorCode::kInvalidUpdateVersion);
  EXPECT_THAT(names(bucket_dir() + "/snap-1"), ElementsAre("x"));
  KvSnapshot elsewhere{.bucket = kBucket, .id = 3, .location = "/remote/kv", .log_offset = model::Offset(3)};
  EXPECT_EQ(run(remote_->commit(elsewhere, LeaderEpoch(0), CoordinatorEpoch(0))).code(),
            ErrorCode::kCorruptRecord);
}

// D-57: while a snapshot that is needed can't be read, nothing that it may need is deleted. When it is gone,
// the rest goes.
TEST_F(RemoteTest, KeepsWhatADamagedSnapshotMayNeed) {
  create_table();
  ASSERT_TRUE(take(1, {"a"}).ok());
  ASSERT_TRUE(take(2, {"a"}).ok());
  run(files_->remove(loop(), bucket_dir() + "/snap-2/_METADATA")).value();
  ASSERT_TRUE(take(3, {"b"}).ok());
  world_.run_for(1min);
  EXPECT_THAT(names(bucket_dir()), ElementsAre("shared", "snap-1", "snap-2", "snap-3"));
  ASSERT_TRUE(take(4, {"b"}).ok());
  world_.run_for(10min);
  EXPECT_THAT(names(bucket_dir()), ElementsAre("shared", "snap-3", "snap-4"));
  EXPECT_THAT(names(bucket_dir() + "/shared"), ElementsAre("b"));
}

// What was not deleted before a restart is deleted after it.
TEST_F(RemoteTest, ARestartForgetsNoGarbage) {
  create_table();
  for (int64_t id = 1; id <= 4; ++id) ASSERT_TRUE(take(id, {fmt::format("f{}", id)}).ok());
  ASSERT_EQ(coordinator_->state().garbage.size(), 2u);
  stop();
  EXPECT_THAT(names(bucket_dir() + "/shared"), ElementsAre("f1", "f2", "f3", "f4"));
  start();
  world_.run_for(5s);
  EXPECT_THAT(names(bucket_dir() + "/shared"), ElementsAre("f3", "f4"));
}

// D-59: a leased snapshot stays, across a restart, until the lease is over.
TEST_F(RemoteTest, ALeaseKeepsItsSnapshot) {
  create_table();
  ASSERT_TRUE(take(1, {"a"}).ok());
  EXPECT_THAT(missing_of_lease(1), IsEmpty());
  for (int64_t id = 2; id <= 11; ++id) ASSERT_TRUE(take(id, {"b"}).ok());
  stop();
  start();
  world_.run_for(30min);
  EXPECT_THAT(names(bucket_dir()), ElementsAre("shared", "snap-1", "snap-10", "snap-11"));
  EXPECT_THAT(missing_of_lease(1), IsEmpty());  // lasts longer
  world_.run_for(45min);
  EXPECT_THAT(names(bucket_dir()), ElementsAre("shared", "snap-1", "snap-10", "snap-11"));
  world_.run_for(1h);
  EXPECT_THAT(names(bucket_dir()), ElementsAre("shared", "snap-10", "snap-11"));
  EXPECT_THAT(names(bucket_dir() + "/shared"), ElementsAre("b"));
  EXPECT_THAT(names(lease_dir()), IsEmpty());
}

// D-60: snapshots that there are not are named, and cost no reads; the lease is there all the same, until it
// ends.
TEST_F(RemoteTest, NamesSnapshotsThatThereAreNot) {
  create_table();
  ASSERT_TRUE(take(1, {}).ok());
  EXPECT_EQ(missing_of_lease(999), (BucketNumbers{{kBucket, 999}}));
  EXPECT_THAT(coordinator_->state().leases.at("reader").snapshots, IsEmpty());
  const TableBucket other{TableId(7), std::nullopt, BucketId(0)};
  EXPECT_EQ(run(remote_->leases().acquire("reader", 1h, {{kBucket, 1}, {other, 1}})).value(),
            (BucketNumbers{{other, 1}}));
}

// A lease has one snapshot of a bucket. Each change leaves one file for a table, and the end leaves none.
TEST_F(RemoteTest, ALeaseChanges) {
  create_table();
  ASSERT_TRUE(take(1, {}).ok());
  ASSERT_TRUE(take(2, {}).ok());
  missing_of_lease(1);
  missing_of_lease(2);
  ASSERT_TRUE(take(3, {}).ok());
  world_.run_for(5s);
  EXPECT_THAT(names(bucket_dir()), ElementsAre("snap-2", "snap-3"));
  EXPECT_EQ(names(lease_dir() + "/0").size(), 1u);
  EXPECT_TRUE(run(remote_->leases().release("reader", {{TableId(9), std::nullopt, BucketId(0)}})).ok());
  EXPECT_EQ(coordinator_->state().leases.size(), 1u);
  EXPECT_TRUE(run(remote_->leases().release("reader", {kBucket})).ok());
  EXPECT_THAT(coordinator_->state().leases, IsEmpty());
  world_.run_for(5s);
  EXPECT_THAT(names(files_->root() + "/lease/kv-snapshot"), IsEmpty());
  EXPECT_TRUE(run(remote_->leases().drop("reader")).ok());
  EXPECT_FALSE(run(remote_->leases().drop("../x")).ok());
}

// A coordinator that can't read a lease's file when it begins keeps all snapshots of the table.
TEST_F(RemoteTest, ALostLeaseKeepsEverything) {
  create_table();
  ASSERT_TRUE(take(1, {}).ok());
  missing_of_lease(1);
  stop();
  run(files_->remove_all(loop(), lease_dir())).value();
  start();
  for (int64_t id = 2; id <= 4; ++id) ASSERT_TRUE(take(id, {}).ok());
  world_.run_for(5s);
  EXPECT_THAT(names(bucket_dir()), ElementsAre("snap-1", "snap-2", "snap-3", "snap-4"));
  world_.run_for(2h);
  EXPECT_THAT(names(bucket_dir()), ElementsAre("snap-3", "snap-4"));
}

// The next change of a lease forgets a file that is lost, so that later coordinators don't look for it.
TEST_F(RemoteTest, ALeaseForgetsALostFile) {
  lease_snapshots_of_two_tables();
  stop();
  run(files_->remove_all(loop(), lease_dir() + "/0")).value();
  start();
  ASSERT_THAT(run(remote_->leases().acquire("reader", 1h, {{kOther, 1}})).value(), IsEmpty());
  stop();
  start();
  for (int64_t id = 2; id <= 4; ++id) {
    ASSERT_TRUE(take(id, {}).ok());
    ASSERT_TRUE(take(kOther, id, {}).ok());
  }
  world_.run_for(5s);
  EXPECT_THAT(names(bucket_dir()), ElementsAre("snap-3", "snap-4"));
  EXPECT_THAT(names(bucket_dir(kOther)), ElementsAre("snap-1", "snap-3", "snap-4"));
}

TEST_F(RemoteTest, ALeaseOutlastsAnOutageOfTheStore) {
  lease_snapshots_of_two_tables();
  stop();
  bool& is_up = static_cast<fs::DistantFiles&>(*files_).serves_whole_files;
  is_up = false;
  start();
  EXPECT_EQ(run(remote_->leases().release("reader", {kOther})).code(), ErrorCode::kRequestTimeOut);
  is_up = true;
  EXPECT_TRUE(run(remote_->leases().release("reader", {kOther})).ok());
  for (int64_t id = 2; id <= 4; ++id) ASSERT_TRUE(take(id, {}).ok());
  world_.run_for(5s);
  EXPECT_THAT(names(bucket_dir()), ElementsAre("snap-1", "snap-3", "snap-4"));
}

// All remote files of a dropped table go, but not before its replicas, which may still write some.
TEST_F(RemoteTest, ADroppedTableLeavesNothing) {
  create_table();
  ASSERT_TRUE(take(1, {"a"}).ok());
  control_.keeps = {kBucket};
  std::optional<Status> dropped;
  scope_.spawn(keep(coordinator_->submit(DropTable{{"fluss", "t"}}), &dropped));
  world_.run_for(10s);
  EXPECT_THAT(names(files_->root() + "/kv/fluss"), ElementsAre("t-0"));
  control_.keeps.clear();
  world_.run_for(10s);
  EXPECT_THAT(names(files_->root() + "/kv/fluss"), IsEmpty());
  EXPECT_THAT(coordinator_->state().garbage, IsEmpty());
}

// Offsets of a producer: the first registration counts, until it is removed or over.
TEST_F(RemoteTest, OffsetsOfProducers) {
  const BucketNumbers first{{kBucket, 5}, {{TableId(1), PartitionId(2), BucketId(3)}, 7}};
  Producers& producers = remote_->producers();
  EXPECT_TRUE(run(producers.add("job", first)).value());
  EXPECT_FALSE(run(producers.add("job", {{kBucket, 6}})).value());
  EXPECT_EQ(run(producers.get("job")).value()->offsets, first);
  EXPECT_EQ(run(producers.get("other")).value().has_value(), false);
  EXPECT_EQ(run(producers.add("a/b", first)).code(), ErrorCode::kInvalidProducerId);
  stop();
  start();
  EXPECT_EQ(run(remote_->producers().get("job")).value()->offsets, first);
  world_.run_for(26h);
  EXPECT_EQ(run(remote_->producers().get("job")).value().has_value(), false);
  EXPECT_THAT(names(files_->root() + "/producers"), IsEmpty());
  EXPECT_TRUE(run(remote_->producers().add("job", first, 1min)).value());
  world_.run_for(1min);
  EXPECT_TRUE(run(remote_->producers().add("job", {{kBucket, 6}}, 1min)).value());
  EXPECT_EQ(run(remote_->producers().get("job")).value()->offsets, (BucketNumbers{{kBucket, 6}}));
  EXPECT_TRUE(run(remote_->producers().remove("job")).ok());
  EXPECT_EQ(run(remote_->producers().get("job")).value().has_value(), false);
}

}  // namespace
}  // namespace strom::coordinator
