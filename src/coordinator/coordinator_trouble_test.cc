// Coordinators in trouble, on the simulator: replaced without a word, with a store that refuses, or with
// servers that are slow, silent or were away.
#include <gmock/gmock.h>

#include "coordinator/coordinator_testing.h"

namespace strom::coordinator {
namespace {

using metastore::Operation;
using ::testing::ElementsAre;
using namespace std::chrono_literals;

// A store that takes little in one commit, as ZooKeeper does.
class NarrowStore final : public metastore::Metastore {
 public:
  explicit NarrowStore(std::unique_ptr<metastore::Metastore> store) : store_(std::move(store)) {}
  async::Task<Result<std::optional<metastore::Node>>> get(std::string path) override {
    return store_->get(std::move(path));
  }
  async::Task<Result<std::vector<std::string>>> children(std::string path) override {
    return store_->children(std::move(path));
  }
  async::Task<Result<metastore::CommitOutcome>> commit(std::vector<Operation> operations) override {
    size_t bytes = 0;
    for (const Operation& operation : operations) bytes += operation.data.size();
    if (bytes > 10'000) co_return make_error(ErrorCode::kRecordTooLarge, "{} bytes", bytes);
    co_return co_await store_->commit(std::move(operations));
  }
  std::unique_ptr<metastore::Watch> watch(std::string path, std::function<void()> changed) override {
    return store_->watch(std::move(path), std::move(changed));
  }
  void on_session_expired(std::function<void()> expired) override {
    store_->on_session_expired(std::move(expired));
  }
  async::Task<Status> close() override { return store_->close(); }

 private:
  std::unique_ptr<metastore::Metastore> store_;
};

// What is too large for the store is refused, and whoever asked is told. The coordinator leads on: the next
// one could do no more.
TEST_F(CoordinatorTest, LeadsOnWhenACommitIsTooLarge) {
  Instance one{std::make_unique<NarrowStore>(service_.connect(loop())), nullptr};
  one.coordinator = std::make_unique<Coordinator>(*runtime_, loop(), *one.store, *files_, control_,
                                                  Coordinator::Config{{}, {"c", {}}});
  ASSERT_TRUE(run(one.coordinator->start()).ok());
  const model::DatabaseDescriptor large{.comment = std::string(20'000, 'x')};
  EXPECT_EQ(run(one.coordinator->submit(CreateDatabase{"d", large, false})).code(),
            ErrorCode::kRecordTooLarge);
  EXPECT_TRUE(one.coordinator->leads());
  EXPECT_TRUE(run(one.coordinator->submit(CreateDatabase{"d", {}, false})).ok());
  stop(one);
}

// One that was replaced while it stood still finds out before it answers anything from what it knew, also
// what needs no write.
TEST_F(CoordinatorTest, AnswersNothingWhenItWasReplaced) {
  Instance old = start();
  ASSERT_TRUE(run(old.coordinator->submit(CreateDatabase{"d", {}, false})).ok());
  change_at_once(Operation::remove(std::string(model::node_paths::kActiveCoordinator)));
  Instance next = start();
  ASSERT_TRUE(run(next.coordinator->submit(DropDatabase{"d"})).ok());
  ASSERT_TRUE(old.coordinator->leads());
  EXPECT_EQ(run(old.coordinator->submit(CreateDatabase{"d", {}, true})).code(),
            ErrorCode::kNotCoordinatorLeader);
  EXPECT_FALSE(old.coordinator->leads());
  stop(old);
  stop(next);
}

// A server that opens a state for minutes before it leads hears meanwhile what else it leads, and who leads
// the rest. Only what it is to delete waits: an order that comes late would bring it back.
TEST_F(CoordinatorTest, ASlowLeaderHearsWhatFollows) {
  server_up(0);
  Instance one = start();
  settle();
  control_.forget();
  control_.slow = {ServerId(0)};
  std::optional<Status> a, b, dropped;
  begin(one.coordinator->submit(table("a")), a);
  world_.run_for(3s);
  begin(one.coordinator->submit(table("b")), b);
  begin(one.coordinator->submit(DropTable{{"fluss", "b"}}), dropped);
  world_.run_for(3s);
  EXPECT_THAT(control_.arrived(0),
              ElementsAre("lead 0/b0:0 epoch=0", "update servers=1 fluss.a epoch=0", "lead 1/b0:0 epoch=0",
                          "update servers=1 fluss.b epoch=0", "update servers=1 -fluss.b epoch=0"));
  control_.slow.clear();
  world_.run_for(1min);
  EXPECT_EQ(control_.arrived(0).back(), "stop 1/b0 epoch=0");
  EXPECT_TRUE(one.coordinator->state().deletions.empty());
  stop(one);
}

// Two servers are dead, and the store ends their sessions one after the other. The second does not hear that
// the first is gone; that does not delay the news that it is gone, too.
TEST_F(CoordinatorTest, ServersThatDieTogetherAreReplacedTogether) {
  for (int32_t id : {0, 1, 2}) server_up(id);
  Instance one = start();
  control_.silent = {ServerId(0), ServerId(1)};
  server_down(0);
  server_down(1);
  EXPECT_EQ(one.coordinator->state().servers.size(), 1u);
  stop(one);
}

// A server that was taken away for good does not keep a dropped table from being forgotten, and with it what
// it has in the remote directory.
TEST_F(CoordinatorTest, DeletionsDontWaitForServersThatAreGone) {
  server_up(0);
  server_up(1);
  Instance one = start();
  for (const char* name : {"a", "b"}) run(one.coordinator->submit(table(name, 2))).value();
  server_down(1);
  run(one.coordinator->submit(DropTable{{"fluss", "a"}})).value();
  settle();
  EXPECT_EQ(one.coordinator->state().deletions.size(), 1u);
  server_up(1, 7);
  EXPECT_TRUE(one.coordinator->state().deletions.empty());

  run(one.coordinator->submit(TagServers{{ServerId(1)}})).value();
  server_down(1);
  run(one.coordinator->submit(DropTable{{"fluss", "b"}})).value();
  settle();
  EXPECT_TRUE(one.coordinator->state().deletions.empty());
  stop(one);
}

// Each dropped partition has its own StopReplica, whose response arrives faster than a metadata commit.
TEST_F(CoordinatorTest, ReportsOfALargeDropDoNotFillTheEventQueue) {
  server_up(0);
  server_up(1);
  Instance one = start();
  CreateTable parted = table("parted", 2);
  parted.descriptor.schema = model::SchemaBuilder()
                                 .column("id", model::DataType::integer())
                                 .column("k", model::DataType::string())
                                 .build()
                                 .value();
  parted.descriptor.partition_keys = {"k"};
  run(one.coordinator->submit(parted)).value();
  for (int partition = 0; partition < 200; ++partition)
    run(one.coordinator->submit(CreatePartition{parted.path, {{{"k", fmt::to_string(partition)}}}})).value();
  std::optional<Status> dropped;
  begin(one.coordinator->submit(DropTable{parted.path}), dropped);
  size_t longest = 0;
  const auto is_deleted = [&] {
    longest = std::max(longest, one.coordinator->waiting_events());
    return dropped.has_value() && one.coordinator->state().deletions.empty();
  };
  ASSERT_TRUE(world_.run_until(is_deleted, 1min));
  EXPECT_TRUE(dropped->ok());
  EXPECT_LE(longest, 2U);
  stop(one);
}

// D-34: Fluss's servers have brought a table to a lake, and the file that says how far is lost. Nobody needs
// it to elect a leader, to begin as coordinator, or to drop the table.
TEST_F(CoordinatorTest, D34ALostLakeSnapshotHoldsNothingUp) {
  server_up(0);
  server_up(1);
  Instance one = start();
  run(one.coordinator->submit(table("a", 2))).value();
  const auto leader = [](const Instance& of) {
    return of.coordinator->state().find_bucket(bucket(0))->bucket->leadership.leader;
  };
  const std::string lake = model::node_paths::lake_table(TableId(0));
  change_at_once(Operation::put(
      lake,
      to_buffer(R"({"version":2,"lake_snapshots":[{"snapshot_id":1,"tiered_offsets":"/remote/lost"}]})")));
  const ServerId first = leader(one), second(1 - first.value);
  server_down(first.value);
  EXPECT_EQ(leader(one), second);
  stop(one);

  Instance two = start();
  EXPECT_EQ(leader(two), second);
  server_up(first.value, 7);
  run(two.coordinator->submit(DropTable{{"fluss", "a"}})).value();
  settle();
  EXPECT_EQ(service_.tree().find(lake), nullptr);
  stop(two);
}

// Who registers may have missed that tables were dropped, or the coordinator that dropped them died before it
// told anybody: it gets all that there is, and forgets the rest.
TEST(PlanServers, WhoRegistersHearsAll) {
  State state;
  const auto join = [&state](int32_t id) {
    Plan made = plan(state, Settings(), {ServersChanged{{{ServerId(id), {}}}}, Timestamp(1000), 0});
    for (const Change& change : made.changes) apply(state, change);
    std::map<ServerId, bool> complete;
    for (const Send& send : made.sends) {
      const auto& news = std::get<UpdateMetadata>(send);
      for (ServerId server : news.servers) complete[server] = news.update.is_complete;
    }
    return complete;
  };
  EXPECT_EQ(join(0), (std::map<ServerId, bool>{{ServerId(0), true}}));
  EXPECT_EQ(join(1), (std::map<ServerId, bool>{{ServerId(0), false}, {ServerId(1), true}}));
}

// A silent server delays no AdjustIsr response, and gets the changes that queued up for it in one request.
TEST_F(CoordinatorTest, IsrChangesForASilentServerAreMerged) {
  constexpr int32_t kChanges = 20;
  Instance one = start();
  server_up(0);
  ASSERT_TRUE(run(one.coordinator->submit(table("t"))).ok());
  server_up(1);
  control_.forget();
  control_.silent.insert(ServerId(1));
  const async::Instant begin = loop().now();
  for (int32_t epoch = 0; epoch < kChanges; ++epoch) {
    const model::IsrChange change{.bucket = bucket(0),
                                  .leader_epoch = LeaderEpoch(0),
                                  .bucket_epoch = model::BucketEpoch(epoch),
                                  .coordinator_epoch = CoordinatorEpoch(0),
                                  .isr = {{ServerId(0)}}};
    ASSERT_TRUE(run(one.coordinator->submit(AdjustIsr{ServerId(0), {change}})).ok());
    settle();
  }
  EXPECT_LT(loop().now() - begin, std::chrono::seconds(5));  // simulated time
  EXPECT_EQ(control_.arrived(0).size(), size_t{kChanges});
  control_.forget();
  control_.silent.clear();
  world_.run_for(std::chrono::minutes(1));
  EXPECT_EQ(control_.arrived(1).size(), 2u);  // the retry of the first change, and all others
  stop(one);
}

}  // namespace
}  // namespace strom::coordinator
