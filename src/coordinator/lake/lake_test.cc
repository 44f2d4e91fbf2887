// Lake on the simulator, with a fake strom-lake: the order of its steps, and what a failover leaves.
#include "coordinator/lake/lake.h"

#include <gmock/gmock.h>

#include "coordinator/coordinator_testing.h"

namespace strom::coordinator {
namespace {

using async::Task;
using model::Offset;
using ::testing::ElementsAre;
using namespace std::chrono_literals;

class FakeLakePort final : public LakePort {
 public:
  explicit FakeLakePort(async::EventLoop& loop) : loop_(loop) {}
  Task<Status> apply(LakeOperation operation, model::Properties, async::Deadline) override {
    applied.push_back(std::move(operation.ddl));
    co_await async::sleep_until(loop_, async::Deadline::after(loop_, 1s));
    co_return Status();
  }
  Task<Result<std::optional<model::LakeSighting>>> inspect(model::TableInfo table, bool, model::Properties,
                                                           async::Deadline) override {
    if (!lake_schema) co_return std::optional<model::LakeSighting>();
    co_await async::sleep_until(loop_, async::Deadline::after(loop_, 5s));
    co_return std::optional(model::LakeSighting{.damage = table.schema_id < *lake_schema ? "newer" : ""});
  }
  Task<std::string> run_worker(std::string, model::Properties, async::StopSource& stop) override {
    ++starts;
    co_await async::sleep_until(loop_, async::Deadline::after(loop_, lifetime, &stop));
    co_return "crashed";
  }

  std::vector<LakeDdl> applied;
  std::optional<model::SchemaId> lake_schema;
  int starts = 0;
  async::Duration lifetime = 24h;

 private:
  async::EventLoop& loop_;
};

class LakeTest : public CoordinatorTest {
 public:
  ~LakeTest() override { resign(); }

 protected:
  LakeTest() {
    lead();
    server_up(0);
    server_up(1);
  }

  void lead() {
    instance_ = make({.remote_data_dir = files_->root(), .standalone = true});
    run(instance_.coordinator->start()).value();
    lake_.emplace(*runtime_, loop(),
                  Lake::Surroundings{*files_, *instance_.coordinator, control_, &port_, "c:1"});
    lake_->start();
  }
  void resign() {
    std::optional<bool> ended;
    scope_.spawn(keep_end(lake_->stop(), &ended));
    STROM_CHECK(world_.run_until([&] { return ended.has_value(); }, 1min), "stop() does not end");
    lake_.reset();
    stop(instance_);
  }
  static AlterTable enable() { return {{"fluss", "t"}, {{"table.datalake.enabled", "true"}}, {}, {}}; }
  void create_lake_table() {
    run(lake_->submit_ddl(table("t", 2))).value();
    run(lake_->submit_ddl(enable())).value();
    control_.forget();
  }
  Result<std::string> prepare(int64_t offset) {
    return run(lake_->registry().prepare(TableId(0), {{bucket(0), Offset(offset)}}, {}));
  }
  Status commit(int64_t id, const std::string& file) {
    return run(lake_->registry().commit(TableId(0), {id, file, file}, std::nullopt));
  }

  FakeLakePort port_{loop()};
  Instance instance_;
  std::optional<Lake> lake_;
};

TEST_F(LakeTest, AColumnAddedWhileTheLakeIsBeingEnabledReachesTheCatalog) {
  run(lake_->submit_ddl(table("t"))).value();
  std::optional<Status> enabled;
  begin(lake_->submit_ddl(enable()), enabled);
  ASSERT_TRUE(world_.run_until([&] { return !port_.applied.empty(); }, 1s));
  run(lake_->submit_ddl(AlterTable{{"fluss", "t"}, {}, {}, {.add = {{{"late", model::DataType::string()}}}}}))
      .value();
  EXPECT_FALSE(enabled.has_value());
  ASSERT_TRUE(world_.run_until([&] { return enabled.has_value(); }, 1min));
  EXPECT_TRUE(enabled->ok());
  EXPECT_EQ(port_.applied.back().descriptor,
            table_info(*instance_.coordinator->state().find_table(TableId(0))).descriptor());
  EXPECT_NE(port_.applied.back().descriptor.schema.find("late"), nullptr);
}

TEST_F(LakeTest, AnAlterDuringAVerificationIsNotMistakenForARestore) {
  create_lake_table();
  port_.lake_schema = model::SchemaId(2);
  EXPECT_FALSE(run(lake_->verifier().verify(TableId(0), LakeVerifier::Depth::kMetadata)).ok());
  std::optional<Status> verified;
  begin(lake_->verifier().verify(TableId(0), LakeVerifier::Depth::kMetadata), verified);
  world_.run_for(1ms);
  run(lake_->submit_ddl(AlterTable{{"fluss", "t"}, {}, {}, {.add = {{{"late", model::DataType::string()}}}}}))
      .value();
  ASSERT_TRUE(world_.run_until([&] { return verified.has_value(); }, 1min));
  EXPECT_TRUE(verified->ok());
}

TEST_F(LakeTest, LogsAreFsyncedBeforeTheLakeCommitAndAllReplicasHearOfIt) {
  create_lake_table();
  const std::string file = prepare(5).value();
  for (const int32_t server : {0, 1})
    EXPECT_THAT(control_.arrived(server), ElementsAre("flush 0/b0:5 epoch=0"));
  control_.forget();
  commit(1, file).value();
  for (const int32_t server : {0, 1})
    EXPECT_THAT(control_.arrived(server), ElementsAre("lake 0/b0:5 epoch=0"));
  control_.silent = {ServerId(0)};
  EXPECT_TRUE(prepare(6).ok());
  control_.silent.insert(ServerId(1));
  EXPECT_EQ(prepare(6).code(), ErrorCode::kLeaderNotAvailable);
  control_.silent.clear();
}

TEST_F(LakeTest, ANewCoordinatorKnowsTheOffsetsAndWhenTheTableIsDue) {
  create_lake_table();
  const std::string stale = prepare(3).value();
  commit(1, prepare(5).value()).value();
  world_.run_for(2min);
  resign();
  lead();
  EXPECT_EQ(commit(2, stale).code(), ErrorCode::kInvalidUpdateVersion);
  const LakeHeartbeat request{.worker = {"w", true}, .request_table = true};
  EXPECT_FALSE(lake_->heartbeat(request)->assigned.has_value());
  world_.run_for(1min);  // the default freshness is 3 minutes
  EXPECT_TRUE(lake_->heartbeat(request)->assigned.has_value());
  EXPECT_EQ(port_.starts, 2);
}

TEST_F(LakeTest, AWorkerThatKeepsCrashingIsRestartedWithBackoff) {
  port_.lifetime = 1ms;
  world_.run_for(1min);
  EXPECT_EQ(port_.starts, 0);
  create_lake_table();
  world_.run_for(1min);
  EXPECT_EQ(port_.starts, 12);  // after 0.1, 0.2, ... 6.4 s, then every 10 s
  EXPECT_EQ(lake_->overview(std::nullopt)->worker_error, "crashed");
}

}  // namespace
}  // namespace strom::coordinator
