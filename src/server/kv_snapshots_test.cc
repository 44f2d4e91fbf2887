// Snapshots of primary-key tables by a whole server on a simulated machine, over a way to the coordinator
// that loses requests or answers.
#include "server/storage/kv_snapshots.h"

#include <gmock/gmock.h>

#include "format/kv_batch.h"
#include "format/row/row_codec.h"
#include "model/assignment.h"
#include "model/node_paths.h"
#include "server/apis_testing.h"
#include "server/storage/snapshot_pace.h"

namespace strom::server {
namespace {

using namespace std::chrono_literals;
using async::Task;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

enum class Fault { kNone, kLosesAnswers, kLosesRequests, kRefuses };

class FaultyChannel final : public rpc::Channel {
 public:
  explicit FaultyChannel(rpc::Channel& channel) : channel_(channel) {}
  Task<Result<Slice>> call(rpc::ApiKey key, rpc::ApiVersion version, rpc::Payload body,
                           async::Deadline deadline) override {
    if (key != faulty) co_return co_await channel_.call(key, version, std::move(body), deadline);
    ++calls;
    if (fault == Fault::kRefuses) co_return make_error(ErrorCode::kFencedLeaderEpoch, "refused by the test");
    if (fault != Fault::kLosesRequests) {
      auto answer = co_await channel_.call(key, version, std::move(body), deadline);
      if (fault == Fault::kNone) co_return answer;
    }
    co_return make_error(ErrorCode::kNetwork, "lost by the test");
  }
  Result<rpc::ApiVersion> highest_version(rpc::ApiKey key) const override {
    return channel_.highest_version(key);
  }

  Fault fault = Fault::kNone;
  rpc::ApiKey faulty = rpc::ApiKey::kCommitKvSnapshot;
  int calls = 0;

 private:
  rpc::Channel& channel_;
};

class KvSnapshotsTest : public ApisTest {
 protected:
  // The server's own snapshots are off: those of the test are taken through the faulty channel.
  KvSnapshotsTest()
      : ApisTest({{"kv.snapshot.interval", "0 s"}, {"netty.connection.max-idle-time", "9999 d"}}) {}

  void SetUp() override {
    ApisTest::SetUp();
    auto schema = model::SchemaBuilder().column("id", model::DataType::integer()).primary_key({"id"}).build();
    auto request = table("t");
    request.set_table_json(model::TableDescriptor{
        .schema = schema.value(),
        .distribution = model::Distribution{
            1, {}}}.to_json());
    send<rpc::ApiKey::kCreateTable>(request);
    world().run_for(1s);
    options_of_snapshots_ = options_.altered({{"kv.snapshot.interval", "10 s"}}).value();
    begin();
  }
  void TearDown() override {
    end();
    ApisTest::TearDown();
  }

  void begin() {
    to_coordinator_ = std::make_unique<FaultyChannel>(*channel_);
    snapshots_ = std::make_unique<KvSnapshots>(server_->services(), *to_coordinator_, options_of_snapshots_,
                                               metrics_.scope("test"));
    run([this]() -> Task<void> { return start_snapshots(*snapshots_); });
  }
  void end() {
    run([this]() -> Task<void> { return snapshots_->stop(); });
    snapshots_.reset();
  }
  static Task<void> start_snapshots(KvSnapshots& snapshots) {
    snapshots.start();
    co_return;
  }

  std::shared_ptr<replica::Replica> replica() {
    return server_->services().tablet().replicas.replicas().begin()->second;
  }
  void put(int32_t id) {
    run([this, id]() -> Task<void> { return put_row(replica(), id); });
  }
  static Task<void> put_row(std::shared_ptr<replica::Replica> replica, int32_t id) {
    const kv::Table& table = *replica->kv().value()->table();
    const format::RowValue row{{format::Value(id)}};
    format::KvBatchBuilder batch({.schema = model::SchemaId(1)});
    batch.put(table.keys().encode(row).value(),
              format::encode_row(table.rows()->format, table.schemas().latest().row_type, row).value());
    const auto done = co_await replica->put({.records = Slice::own(std::move(batch).finish())},
                                            replica::Acks::kAll, async::Instant::never());
    EXPECT_TRUE(done.ok()) << done.error().message;
  }

  // Ids of the committed snapshots.
  std::vector<std::string> committed() {
    std::vector<std::string> names;
    run([&]() -> Task<void> { return list(*store_, loop(), replica()->bucket(), names); });
    return names;
  }
  static Task<void> list(metastore::SimMetastoreService& service, async::EventLoop& loop,
                         model::TableBucket bucket, std::vector<std::string>& names) {
    auto store = service.connect(loop);
    names = (co_await store->children(model::node_paths::snapshots(bucket))).value();
    EXPECT_TRUE((co_await store->close()).ok());
  }
  // Directories of snapshots that are there, committed or not.
  std::vector<std::string> directories() {
    std::vector<std::string> names;
    async::Disk& disk = test_->runtime().disk();
    if (!disk.exists(remote_dir())) return names;
    for (const auto& entry : disk.list(remote_dir()).value())
      if (entry.name.starts_with("snap-")) names.push_back(entry.name.substr(5));
    return names;
  }

  // What a server makes that uploads a snapshot.
  void make_directory(const std::string& id) {
    EXPECT_TRUE(test_->runtime().disk().create_directories(remote_dir() + "/snap-" + id).ok());
  }
  std::string remote_dir() {
    return server_->services().facts().remote_data_dir + "/kv/db/t-" +
           fmt::format("{}/0", replica()->bucket().table);
  }

  // The coordinator elects leaders anew, as after a failure.
  void lead_again() {
    const model::LeaderEpoch before = replica()->leader_epoch();
    run([this]() -> Task<void> { return join_again(server_->services()); });
    world().run_for(1s);
    EXPECT_GT(replica()->leader_epoch(), before);
  }
  // Another leads already, as the metadata say, and this server has not heard of it.
  void elect_another() {
    run([this]() -> Task<void> { return put_next_epoch(*store_, loop(), replica()->bucket()); });
  }
  static Task<void> put_next_epoch(metastore::SimMetastoreService& service, async::EventLoop& loop,
                                   model::TableBucket bucket) {
    const std::string path = model::node_paths::leader_and_isr(bucket);
    auto store = service.connect(loop);
    const auto node = (co_await store->get(path)).value();
    auto state = model::LeaderAndIsr::parse_json(as_text(node->data)).value();
    state.leader_epoch = state.leader_epoch.next();
    const std::string json = state.to_json();
    EXPECT_TRUE((co_await store->commit({metastore::Operation::set(path, Buffer(json.begin(), json.end()))}))
                    .value()
                    .committed());
    EXPECT_TRUE((co_await store->close()).ok());
  }
  static Task<void> join_again(const Services& services) {
    const Status joined =
        co_await services.home([](Home& home) { return leave_and_join(*home.coordinator); });
    EXPECT_TRUE(joined.ok());
  }
  static Task<Status> leave_and_join(coordinator::Coordinator& coordinator) {
    const auto servers = coordinator.state().servers;
    STROM_CO_TRY(co_await coordinator.submit(coordinator::ServersChanged{{}, {servers.begin()->first}}));
    co_return co_await coordinator.submit(coordinator::ServersChanged{servers});
  }

  Options options_of_snapshots_;
  std::unique_ptr<FaultyChannel> to_coordinator_;
  std::unique_ptr<KvSnapshots> snapshots_;
};

// One is taken when something changed, and only then.
TEST_F(KvSnapshotsTest, OnlyAfterChanges) {
  world().run_for(30s);
  EXPECT_THAT(committed(), IsEmpty());
  put(1);
  world().run_for(60s);
  EXPECT_THAT(committed(), ElementsAre("0"));
  put(2);
  world().run_for(60s);
  EXPECT_THAT(committed(), ElementsAre("0", "1"));
  EXPECT_EQ(to_coordinator_->calls, 2);
}

// D-58: the coordinator committed, but its answers are lost: the files stay, and the next snapshot builds on
// it.
TEST_F(KvSnapshotsTest, LostAnswers) {
  to_coordinator_->fault = Fault::kLosesAnswers;
  put(1);
  world().run_for(60s);
  EXPECT_THAT(committed(), ElementsAre("0"));
  EXPECT_THAT(directories(), ElementsAre("0"));
  to_coordinator_->fault = Fault::kNone;
  put(2);
  world().run_for(60s);
  EXPECT_THAT(committed(), ElementsAre("0", "1"));
  EXPECT_THAT(directories(), ElementsAre("0", "1"));
}

// A refused snapshot goes before the next one. One whose request was lost stays for minutes, in which it
// could still be committed.
TEST_F(KvSnapshotsTest, WhatIsNotCommittedGoes) {
  to_coordinator_->fault = Fault::kRefuses;
  put(1);
  world().run_for(25s);
  EXPECT_THAT(committed(), IsEmpty());
  EXPECT_THAT(directories(), SizeIs(1)) << "each is removed before the next";

  to_coordinator_->fault = Fault::kLosesRequests;
  world().run_for(60s);
  const auto undecided = directories();
  ASSERT_THAT(undecided, SizeIs(1));
  to_coordinator_->fault = Fault::kNone;
  world().run_for(60s);
  EXPECT_EQ(directories(), undecided);
  world().run_for(5min);
  EXPECT_THAT(committed(), SizeIs(1));
  EXPECT_EQ(directories(), committed());
  EXPECT_NE(committed(), undecided);
}

// Another server may have led before a new leader epoch, and have left or deleted files: what is in the
// remote directory is looked at again.
TEST_F(KvSnapshotsTest, LooksAgainInANewLeaderEpoch) {
  put(1);
  world().run_for(60s);
  make_directory("77");
  put(2);
  world().run_for(60s);
  EXPECT_THAT(directories(), ElementsAre("0", "1", "77")) << "of a leader nobody else writes there";
  lead_again();
  world().run_for(60s);
  EXPECT_THAT(directories(), ElementsAre("0", "1"));
  put(3);
  world().run_for(60s);
  EXPECT_THAT(committed(), ElementsAre("1", "2"));
}

TEST_F(KvSnapshotsTest, OrphansStayUntilTheCoordinatorPermitsTheirRelease) {
  to_coordinator_->faulty = rpc::ApiKey::kUpdateWalTails;
  to_coordinator_->fault = Fault::kRefuses;
  make_directory("77");
  put(1);
  world().run_for(60s);
  EXPECT_THAT(directories(), ElementsAre("77"));
  to_coordinator_->fault = Fault::kNone;
  world().run_for(60s);
  EXPECT_THAT(directories(), ElementsAre("0"));
}

// A leader that was replaced, and does not know it yet, leaves the remote directory as it is.
TEST_F(KvSnapshotsTest, WhoWasReplacedRemovesNothing) {
  end();  // Its first look at the directory must follow the election.
  make_directory("77");
  elect_another();
  begin();
  put(1);
  world().run_for(60s);
  EXPECT_THAT(directories(), ElementsAre("77"));
  EXPECT_THAT(committed(), IsEmpty());
}

TEST(SnapshotPace, OnlyALargeStoreWaitsForChangesAndAtMostADay) {
  EXPECT_TRUE(may_postpone_snapshot({1 << 30, 2000, 99, 23h}));
  EXPECT_FALSE(may_postpone_snapshot({1 << 30, 2000, 100, 1h}));
  EXPECT_FALSE(may_postpone_snapshot({1 << 30, 2000, 1, 24h}));
  EXPECT_FALSE(may_postpone_snapshot({1 << 20, 2000, 1, 1h}));
  EXPECT_FALSE(may_postpone_snapshot({1 << 30, 0, 1, 1h}));
}

}  // namespace
}  // namespace strom::server
