// Buckets whose in-sync replicas have all lost rows, on the simulator.
#include "coordinator/salvage.h"

#include "coordinator/coordinator_testing.h"

namespace strom::coordinator {
namespace {

using namespace std::chrono_literals;

class SalvageTest : public CoordinatorTest {
 protected:
  // Three servers with a replica of one bucket each, all of which lose power; the logs end at 7, 9 and 8.
  void lose_power(const std::string& min_in_sync, bool one_by_one = false) {
    Settings settings;
    settings.options =
        Options::from_settings(
            std::vector<OptionSetting>{{"log.replica.min-in-sync-replicas-number", min_in_sync, "test"}})
            .value();
    start_with_salvage(settings);
    for (int32_t id = 0; id < 3; ++id) server_up(id, started(1));
    run(one_.coordinator->submit(table("a", 3))).value();
    if (one_by_one) {
      for (const int32_t id : {0, 1, 2}) server_down(id);
    } else {
      servers_down({0, 1, 2});
    }
    control_.ends = {{ServerId(0), {model::Offset(7)}},
                     {ServerId(1), {model::Offset(9)}},
                     {ServerId(2), {model::Offset(8)}}};
  }
  void start_with_salvage(const Settings& settings) {
    one_ = make(settings);
    run(one_.coordinator->start()).value();
    salvage_.emplace(loop(), *one_.coordinator, control_,
                     [this](ServerId server) { return records_of(server); });
    salvage_->start();
  }
  void TearDown() override {
    std::optional<bool> ended;
    scope_.spawn(keep_end(salvage_->stop(), &ended));
    ASSERT_TRUE(world_.run_until([&] { return ended.has_value(); }, 1min));
    stop(one_);
  }

  // A server that may have lost what it had before this start.
  static model::TabletServerRegistration started(int64_t at) {
    return {.life = {model::Incarnation(at), model::Incarnation(at)}};
  }
  const LeaderAndIsr& leadership() {
    return one_.coordinator->state().find_bucket(bucket(0))->bucket->leadership;
  }
  async::Task<Result<LogEnds>> records_of(ServerId server) { co_return records_[server]; }

  std::map<ServerId, LogEnds> records_;
  Instance one_;
  std::optional<Salvage> salvage_;
};

// With a minimum of one, the longest log leads as soon as nobody is left who may have more.
TEST_F(SalvageTest, TheLongestLogLeads) {
  lose_power("1");
  for (int32_t id : {1, 2}) server_up(id, started(2));
  world_.run_for(1min);
  EXPECT_EQ(leadership().leader, model::kNoServer) << "server 0 may have all";
  server_up(0, started(2));
  world_.run_for(2s);
  EXPECT_EQ(leadership().leader, ServerId(1));
  EXPECT_EQ(leadership().loss_epoch, leadership().leader_epoch);
  EXPECT_EQ(leadership().isr, std::vector{ServerId(1)});
}

// A replica that does not tell where its log ends is waited for until the operator gives it up.
TEST_F(SalvageTest, ASilentReplicaIsAwaitedUntilItIsGivenUp) {
  lose_power("1");
  control_.silent = {ServerId(1)};
  for (int32_t id : {0, 1, 2}) server_up(id, started(2));
  world_.run_for(10s);
  EXPECT_EQ(leadership().leader, model::kNoServer);
  world_.run_for(2min);
  EXPECT_EQ(leadership().leader, model::kNoServer);
  EXPECT_EQ(salvage_->waits().at(bucket(0)), std::vector{ServerId(1)});
  EXPECT_EQ(run(salvage_->elect_without({ServerId(0)})).value(), 0U);
  EXPECT_GT(run(salvage_->elect_without({ServerId(1)})).value(), 0U);
  EXPECT_EQ(leadership().leader, ServerId(2));
}

TEST_F(SalvageTest, AFormerIsrMemberThatLeavesAgainIsAwaited) {
  lose_power("1");
  server_up(1, started(2));
  servers_down({1});
  for (const int32_t id : {0, 2}) server_up(id, started(2));
  world_.run_for(2min);
  EXPECT_EQ(leadership().leader, model::kNoServer);
  server_up(1, started(3));
  world_.run_for(2s);
  EXPECT_EQ(leadership().leader, ServerId(1));
}

TEST_F(SalvageTest, AnUndropThatAcceptsALossSkipsAnOfflineReplicaOnceAnIsrMemberHasRows) {
  Instance first = start();
  for (const int32_t id : {0, 1, 2}) server_up(id, started(1));
  run(first.coordinator->submit(table("a", 3))).value();
  const DropTable drop{.path = {"fluss", "a"}, .keep = KeepDropped{.expires = Timestamp(int64_t{1} << 50)}};
  run(first.coordinator->submit(drop)).value();
  stop(first);
  server_down(2);
  // The drop's epoch is outside this range, as after an older release has run.
  const model::KeepingEpochs epochs{CoordinatorEpoch(100), CoordinatorEpoch(100)};
  change_at_once(
      metastore::Operation::put(std::string(model::node_paths::kDroppedTables), to_buffer(epochs.to_json())));
  start_with_salvage({});
  control_.ends = {{ServerId(0), {model::Offset(0)}}, {ServerId(1), {model::Offset(0)}}};
  run(one_.coordinator->submit(UndropTable{TableId(0), true})).value();
  salvage_->note_origin(TableId(0), Salvage::Origin::kUndrop);
  world_.run_for(1min);
  EXPECT_EQ(leadership().leader, model::kNoServer);
  control_.ends[ServerId(1)].offset = model::Offset(5);
  world_.run_for(2s);
  EXPECT_EQ(leadership().leader, ServerId(1));
}

// Server 0 never returns.
TEST_F(SalvageTest, AReplicaOutsideTheIsrIsAwaitedOnlyIfItHasRecordedMoreRows) {
  lose_power("1", true);
  records_[ServerId(0)][bucket(0)] = {.offset = model::Offset(7), .epoch = LeaderEpoch(0)};
  records_[ServerId(1)][bucket(0)] = {.offset = model::Offset(9), .epoch = LeaderEpoch(0)};
  server_up(2, started(2));
  world_.run_for(2min);
  EXPECT_EQ(salvage_->waits().at(bucket(0)), std::vector{ServerId(1)});
  server_up(1, started(2));
  world_.run_for(2s);
  EXPECT_EQ(leadership().leader, ServerId(1));
}

TEST_F(SalvageTest, AcceptingALossSkipsASilentReplicaOnlyForANamedLeader) {
  lose_power("2");
  for (const int32_t id : {0, 1, 2}) server_up(id, started(2));
  control_.silent = {ServerId(1)};
  EXPECT_EQ(run(salvage_->elect(bucket(0), model::kNoServer, true)).code(), ErrorCode::kIneligibleReplica);
  EXPECT_EQ(run(salvage_->elect(bucket(0), ServerId(2), true)).value(), ServerId(2));
}

TEST_F(SalvageTest, AnIncompleteLogThatCannotBeReadDoesNotCountAsWhole) {
  lose_power("2");
  control_.ends[ServerId(1)].incomplete = true;
  control_.answer_of_log = [](ServerId, LogQuestion, model::Offset) -> Result<int64_t> {
    return int64_t{-1};
  };
  for (const int32_t id : {0, 1, 2}) server_up(id, started(2));
  EXPECT_EQ(run(salvage_->elect(bucket(0), model::kNoServer, true)).code(), ErrorCode::kIneligibleReplica);
}

// Server 0 has the latest epoch. Server 2 continues its log, and server 1 has other rows.
TEST_F(SalvageTest, TheLongestLogThatContinuesTheMostRecentOneLeads) {
  lose_power("1");
  for (auto& [server, log] : control_.ends) log.epoch = LeaderEpoch(server == ServerId(0) ? 5 : 4);
  for (const int32_t id : {0, 1, 2}) server_up(id, started(2));
  world_.run_for(2min);
  EXPECT_EQ(leadership().leader, model::kNoServer) << "no batch can be read";
  control_.answer_of_log = [](ServerId server, LogQuestion, model::Offset at) -> Result<int64_t> {
    return at.value + (server == ServerId(1) ? 100 : 0);
  };
  world_.run_for(2s);
  EXPECT_EQ(leadership().leader, ServerId(2));
}

TEST_F(SalvageTest, OnlyTheIntactRowsOfAnIncompleteLogCount) {
  lose_power("2");
  control_.ends[ServerId(1)].incomplete = true;
  control_.answer_of_log = [](ServerId, LogQuestion, model::Offset) -> Result<int64_t> { return int64_t{3}; };
  for (const int32_t id : {0, 1, 2}) server_up(id, started(2));
  EXPECT_EQ(run(salvage_->elect(bucket(0), model::kNoServer, true)).value(), ServerId(2));
}

// More than the rows that were not fsynced is gone when the last ISR member has lost its log.
TEST_F(SalvageTest, AnIncompleteLogNeedsTheOperator) {
  lose_power("1");
  control_.ends[ServerId(2)].incomplete = true;
  for (int32_t id : {0, 1, 2}) server_up(id, started(2));
  world_.run_for(2min);
  EXPECT_EQ(leadership().leader, model::kNoServer);
  EXPECT_EQ(run(salvage_->elect(bucket(0), model::kNoServer, true)).value(), ServerId(1));
}

// With a higher minimum the operator decides; rows are not lost by mistake.
TEST_F(SalvageTest, TheOperatorDecides) {
  lose_power("2");
  for (int32_t id : {0, 1, 2}) server_up(id, started(2));
  world_.run_for(1min);
  EXPECT_EQ(leadership().leader, model::kNoServer);
  EXPECT_EQ(run(salvage_->elect(bucket(0), model::kNoServer, false)).code(), ErrorCode::kIneligibleReplica);
  EXPECT_EQ(run(salvage_->elect(bucket(0), model::kNoServer, true)).value(), ServerId(1));
  EXPECT_EQ(leadership().loss_epoch, leadership().leader_epoch);
  // Once more: nothing has to be lost now.
  EXPECT_EQ(run(salvage_->elect(bucket(0), model::kNoServer, false)).value(), ServerId(1));
  EXPECT_EQ(run(salvage_->elect(bucket(0), ServerId(0), true)).code(), ErrorCode::kIneligibleReplica);
  EXPECT_EQ(run(salvage_->elect(bucket(9), model::kNoServer, true)).code(), ErrorCode::kUnknownTableOrBucket);
}

// The loss may be in the remote log or against the lake, which only the leader can find out.
TEST_F(SalvageTest, AcceptedLossStartsALossEpochForAHealthyBucket) {
  lose_power("1");
  for (int32_t id : {0, 1, 2}) server_up(id, started(2));
  world_.run_for(2s);
  const LeaderAndIsr before = leadership();
  ASSERT_EQ(before.leader, ServerId(1));
  EXPECT_EQ(run(salvage_->elect(bucket(0), model::kNoServer, true)).value(), before.leader);
  EXPECT_EQ(leadership().leader_epoch, before.leader_epoch.next());
  EXPECT_EQ(leadership().loss_epoch, leadership().leader_epoch);
}

}  // namespace
}  // namespace strom::coordinator
