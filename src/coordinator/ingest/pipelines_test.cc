// Pipelines on the simulator. The tests play the workers by sending their heartbeats.
#include "coordinator/ingest/pipelines.h"

#include <random>

#include "coordinator/coordinator_testing.h"
#include "coordinator/ingest/rules.h"
#include "model/node_paths.h"

namespace strom::coordinator {
namespace {

using namespace std::chrono_literals;
using model::PipelineAction;

struct FakeIngestPort final : IngestPort {
  explicit FakeIngestPort(async::EventLoop& on) : loop(on) {}

  async::Task<model::IngestJobResult> run_ingest_job(std::string subcommand, model::IngestJob,
                                                     async::Deadline deadline) override {
    ++jobs[subcommand];
    co_await async::sleep_until(loop, deadline.earlier(loop.now() + job_time));
    co_return deadline.passed(loop) ? model::IngestJobResult{"timed out"} : result;
  }
  async::Task<std::string> run_ingest_worker(model::IngestJob job, async::StopSource& stop) override {
    EXPECT_TRUE(workers.emplace(job.pipeline.name, job).second) << "a pipeline has two workers";
    co_await async::sleep_until(loop, async::Deadline::until_stopped(stop));
    co_await async::sleep_until(loop, async::Deadline::after(loop, 20ms));
    workers.erase(job.pipeline.name);
    co_return "stopped";
  }

  async::EventLoop& loop;
  model::IngestJobResult result;
  async::Duration job_time = 200ms;
  std::map<std::string, int> jobs;
  std::map<std::string, model::IngestJob> workers;
};

class PipelinesTest : public CoordinatorTest {
 public:
  ~PipelinesTest() override { resign(); }

 protected:
  PipelinesTest() {
    lead();
    server_up(0);
  }

  void lead() {
    instance_ = start();
    pipelines_.emplace(IngestContext{*runtime_, loop(), *instance_.coordinator, &port_, "c:1",
                                     metrics_.scope("test"), [] {}});
    pipelines_->start();
    run(pipelines_->until_loaded()).value();
    settle();
  }
  void resign() {
    std::optional<bool> ended;
    scope_.spawn(keep_end(pipelines_->stop(), &ended));
    STROM_CHECK(world_.run_until([&] { return ended.has_value(); }, 1min), "stop() does not end");
    EXPECT_TRUE(port_.workers.empty());
    pipelines_.reset();
    stop(instance_);
  }
  async::Task<Result<model::IngestJobResult>> request(PipelineAction action, const std::string& name) {
    return pipelines_->change({action, {.name = name, .from = "postgres://u@h/d", .database = "db"}});
  }
  bool change(PipelineAction action, const std::string& name) {
    const bool done = run(request(action, name)).ok();
    settle();
    return done;
  }
  Result<model::IngestOrders> store(const std::string& name, model::PipelineCheckpoint checkpoint) {
    return run(pipelines_->heartbeat({name, port_.workers.at(name).worker, {}, std::move(checkpoint)}));
  }
  void report(model::PipelineReport report, int64_t sync_reached) {
    run(pipelines_->heartbeat({"a", port_.workers.at("a").worker, std::move(report), {}, sync_reached}))
        .value();
  }
  model::PipelineStatus status_of_a() const { return pipelines_->list("a").value().at(0); }
  Result<model::IngestJobResult> alter(model::Properties settings, model::PipelineChange change = {}) {
    change.action = PipelineAction::kAlter;
    change.pipeline = status_of_a().pipeline;
    change.pipeline.settings = std::move(settings);
    auto result = run(pipelines_->change(std::move(change)));
    settle();
    return result;
  }

  FakeIngestPort port_{loop()};
  MetricRegistry metrics_;
  Instance instance_;
  std::optional<Pipelines> pipelines_;
};

TEST_F(PipelinesTest, ACheckpointMustFollowTheStoredOneAndFitTheStore) {
  ASSERT_TRUE(change(PipelineAction::kCreate, "a"));
  const model::PipelineCheckpoint first{.version = 1, .topic_offsets = {{TableId(3), {model::Offset(9)}}}};
  EXPECT_TRUE(store("a", first).ok());
  EXPECT_TRUE(store("a", first).ok());
  EXPECT_EQ(store("a", {.version = 1}).code(), ErrorCode::kInvalidUpdateVersion);
  EXPECT_EQ(store("a", {.version = 3}).code(), ErrorCode::kInvalidUpdateVersion);
  EXPECT_EQ(store("a", {.version = 2, .state = std::string(model::kMaxPipelineCheckpointBytes, 'x')}).code(),
            ErrorCode::kRecordTooLarge);
}

TEST_F(PipelinesTest, AReplacedCoordinatorStoresNothingAndResigns) {
  ASSERT_TRUE(change(PipelineAction::kCreate, "a"));
  change_at_once(
      metastore::Operation::set(std::string(model::node_paths::kCoordinatorEpoch), to_buffer("1")));
  EXPECT_EQ(store("a", {.version = 1}).code(), ErrorCode::kNotCoordinatorLeader);
  EXPECT_FALSE(instance_.coordinator->leads());
  resign();
  lead();
  EXPECT_EQ(port_.workers.at("a").checkpoint.version, 0);
}

TEST_F(PipelinesTest, ASilentWorkerIsReplacedAndFenced) {
  ASSERT_TRUE(change(PipelineAction::kCreate, "a"));
  const std::string silent = port_.workers.at("a").worker;
  world_.run_for(35s);
  EXPECT_NE(port_.workers.at("a").worker, silent);
  EXPECT_TRUE(pipelines_->issues().at(0).message.contains("no heartbeat"));
  EXPECT_TRUE(run(pipelines_->heartbeat({"a", silent, {}, model::PipelineCheckpoint{1}}))->replaced);
  report({.lag = 0ms}, 0);
  EXPECT_TRUE(pipelines_->issues().empty());
  report({.lag = 6min}, 0);
  EXPECT_EQ(pipelines_->issues().at(0).code, "ingest_lagging");
  model::PipelineReport copying{.lag = 6min};
  copying.tables.resize(2);
  report(copying, 0);
  EXPECT_TRUE(pipelines_->issues().empty());
  copying.tables[0].state = model::IngestTableState::kStreaming;
  report(copying, 0);
  EXPECT_EQ(pipelines_->issues().at(0).code, "ingest_lagging");
}

TEST_F(PipelinesTest, APipelineThatCouldNeverWorkIsRefused) {
  const auto refusal = [this](const std::function<void(model::Pipeline&)>& spoil) {
    model::Pipeline pipeline{.name = "a", .from = "postgres://u@h/d", .database = "db"};
    spoil(pipeline);
    return run(pipelines_->change({PipelineAction::kCreate, pipeline})).error().message;
  };
  for (int i = 0; i < 500; ++i)
    port_.result.tables.push_back({fmt::format("s.t{}", i), fmt::format("t{}", i)});
  EXPECT_TRUE(refusal([](auto& one) { one.buckets = 32; }).contains("lower --buckets"));
  EXPECT_TRUE(refusal([](auto& one) {
                one.table_properties.set("table.delete.behavior", "ignore");
              }).contains("differ"));
  EXPECT_TRUE(refusal([](auto& one) { one.from = "postgres://u@%2Frun/d"; }).contains("host name"));
  EXPECT_TRUE(change(PipelineAction::kCreate, "a"));
}

TEST(PipelineFiles, AServerThatIsOpenToOthersReadsOnlyItsSecretsDirectory) {
  const model::Properties file{{"password-file", "/secrets/a"}};
  const Options open = Options().altered({{"bind.listeners", "FLUSS://0.0.0.0:9123"}}).value();
  EXPECT_TRUE(check_files(file, Options()).ok());
  EXPECT_TRUE(check_files({}, open).ok());
  EXPECT_FALSE(check_files(file, open).ok());
  EXPECT_TRUE(check_files(file, open.altered({{"strom.ingest.secrets.dir", "/secrets"}}).value()).ok());
  EXPECT_FALSE(check_files(file, open.altered({{"strom.ingest.secrets.dir", "/secret"}}).value()).ok());
}

TEST_F(PipelinesTest, OfTwoConcurrentCreationsOnlyOneGetsATable) {
  port_.result.tables = {{"public.t", "t"}};
  std::optional<Result<model::IngestJobResult>> first;
  scope_.spawn(keep(request(PipelineAction::kCreate, "a"), &first));
  const bool second = change(PipelineAction::kCreate, "b");
  EXPECT_NE(first.value().ok(), second);
}

TEST_F(PipelinesTest, ASyncIsNotReachedByTheNumberOfAnotherCoordinator) {
  ASSERT_TRUE(change(PipelineAction::kCreate, "a"));
  model::PipelineSync wait = run(pipelines_->sync("a", {})).value();
  resign();
  lead();
  report({}, run(pipelines_->sync("a", {}))->number);
  wait = run(pipelines_->sync("a", wait)).value();
  EXPECT_FALSE(wait.reached);
  report({}, wait.number);
  EXPECT_TRUE(run(pipelines_->sync("a", wait))->reached);
}

TEST_F(PipelinesTest, NoRuleIsStoredWhileAnOlderCoordinatorCouldTakeOver) {
  const std::string standby = model::node_paths::coordinator_id("old");
  const model::CoordinatorAddress address{"old", {{"FLUSS", "standby", 9123}}};
  change_at_once(metastore::Operation::put(
      standby, to_buffer(model::FeatureList{model::Features{"ingest"}}.added_to(address.to_json()))));
  EXPECT_EQ(run(request(PipelineAction::kCreate, "a")).value().warnings.at(0).code, "manual_repair");
  EXPECT_EQ(run(request(PipelineAction::kResync, "a")).value().warnings.at(0).code, "resync_empties");
  EXPECT_EQ(alter({{"exclude-columns", "t.c"}}).code(), ErrorCode::kUnsupportedVersion);
  for (const model::Pipeline& other :
       {model::Pipeline{"b", "postgres://h,i/d", "db"},
        model::Pipeline{"b", "postgres://h/d", "db", {}, {}, {{"exclude-columns", "t.c"}}}})
    EXPECT_EQ(run(pipelines_->change({PipelineAction::kCreate, other})).code(),
              ErrorCode::kUnsupportedVersion);
  EXPECT_TRUE(status_of_a().pipeline.settings.empty());
  EXPECT_FALSE(port_.workers.at("a").can_repair);

  change_at_once(metastore::Operation::remove(standby));
  ASSERT_TRUE(change(PipelineAction::kResync, "a"));
  EXPECT_TRUE(port_.workers.at("a").can_repair);
  ASSERT_TRUE(change(PipelineAction::kCreate, "b"));
  EXPECT_TRUE(port_.workers.at("b").pipeline.settings ==
              (model::Properties{{"repair", "auto"}, {"on-truncate", "delete"}}));
}

TEST_F(PipelinesTest, NoOlderProcessIgnoresAListOfAllowedColumns) {
  const std::string standby = model::node_paths::coordinator_id("old");
  const model::CoordinatorAddress address{"old", {{"FLUSS", "standby", 9123}}};
  change_at_once(metastore::Operation::put(
      standby,
      to_buffer(model::FeatureList{model::Features{"ingest", "ingest-repair"}}.added_to(address.to_json()))));
  ASSERT_TRUE(change(PipelineAction::kCreate, "a"));
  const model::Pipeline listed{"b", "postgres://h/d", "db", {}, {}, {{"include-columns", "t.c"}}};
  EXPECT_EQ(run(pipelines_->change({PipelineAction::kCreate, listed})).code(),
            ErrorCode::kUnsupportedVersion);
  EXPECT_EQ(alter(listed.settings).code(), ErrorCode::kUnsupportedVersion);

  change_at_once(metastore::Operation::remove(standby));
  ASSERT_TRUE(alter(listed.settings).ok());
  EXPECT_FALSE(alter({}).ok());
  EXPECT_TRUE(alter({}, {.knows_rules = false}).ok());
  EXPECT_TRUE(port_.workers.at("a").to_json().contains(R"("format":4)"));
}

TEST_F(PipelinesTest, AnExclusionEndsOnlyOnPurpose) {
  ASSERT_TRUE(change(PipelineAction::kCreate, "a"));
  ASSERT_TRUE(alter({{"exclude-columns", "t.c"}}).ok());
  EXPECT_FALSE(alter({{"exclude-columns", "t.d"}}).ok());
  EXPECT_TRUE(alter({{"on-bad-value", "null"}}, {.knows_rules = false}).ok());
  EXPECT_EQ(port_.workers.at("a").pipeline.setting("exclude-columns"), "t.c");
  EXPECT_TRUE(alter({}, {.force = true}).ok());
  EXPECT_TRUE(port_.workers.at("a").pipeline.settings.empty());
}

TEST_F(PipelinesTest, ACheckMayTakeAsLongAsItsClientWaits) {
  ASSERT_TRUE(change(PipelineAction::kCreate, "a"));
  port_.job_time = 2min;
  EXPECT_FALSE(alter({}, {.dry_run = true}).ok());
  EXPECT_TRUE(alter({}, {.dry_run = true, .check_timeout = 3min}).ok());
}

TEST_F(PipelinesTest, AVerifyRequestReachesTheRunningWorkerAndItsSuccessor) {
  port_.result.tables = {{"public.t", "t"}, {"public.u", "u"}};
  ASSERT_TRUE(change(PipelineAction::kCreate, "a"));
  const std::string worker = port_.workers.at("a").worker;
  const int64_t all = run(request(PipelineAction::kVerify, "a")).value().verify_request;
  const int64_t one = run(pipelines_->change({.action = PipelineAction::kVerify,
                                              .pipeline = {"a"},
                                              .tables = {"public.u"},
                                              .full_speed = true}))
                          .value()
                          .verify_request;
  settle();
  const model::VerifyRequests got = run(pipelines_->heartbeat({"a", worker})).value().verify.value();
  EXPECT_GT(one, all);
  EXPECT_TRUE(got.of("t") == (model::VerifyRequest{all, false}));
  EXPECT_TRUE(got.of("u") == (model::VerifyRequest{one, true}));
  EXPECT_FALSE(run(pipelines_->heartbeat({.pipeline = "a", .worker = worker, .verify_seen = one}))->verify);
  resign();
  lead();
  EXPECT_TRUE(port_.workers.at("a").pipeline.verify == got);
}

TEST_F(PipelinesTest, OnlyAComparisonWithoutProgressIsUrgent) {
  ASSERT_TRUE(change(PipelineAction::kCreate, "a"));
  const auto is_urgent_after = [this](int64_t rows_per_report) {
    for (int64_t i = 0; i < 20; ++i) {
      world_.run_for(20s);
      report({.tables = {{.pass = {{"comparing", true, i * rows_per_report}}}}}, 0);
    }
    return std::ranges::any_of(pipelines_->issues(), &model::PipelineIssue::urgent);
  };
  EXPECT_TRUE(is_urgent_after(0));
  EXPECT_FALSE(is_urgent_after(1));
}

TEST_F(PipelinesTest, APausedPipelineIsTendedUntilItResumes) {
  port_.result.tables = {{"public.t", "t"}};
  port_.result.reports = {{"public.t", "t", model::IngestTableState::kStopped}};
  ASSERT_TRUE(change(PipelineAction::kCreate, "a") && change(PipelineAction::kPause, "a"));
  resign();
  lead();
  world_.run_for(12s);
  EXPECT_EQ(status_of_a().tables_in(model::IngestTableState::kStopped), 1);
  ASSERT_TRUE(change(PipelineAction::kResume, "a"));
  world_.run_for(12s);
  EXPECT_EQ(port_.jobs["ingest-paused"], 3);
}

TEST_F(PipelinesTest, RandomChangesAndFailoversMatchAModel) {
  struct Expected {
    bool paused = false;
    model::PipelineCheckpoint checkpoint;
  };
  std::map<std::string, Expected> model;
  std::mt19937 random(1);
  for (int step = 0; step < 500; ++step) {
    SCOPED_TRACE(step);
    const std::string name = fmt::format("p{}", random() % 3);
    const bool exists = model.contains(name);
    const auto choice = random() % 10;
    if (choice < 2) {
      ASSERT_EQ(change(PipelineAction::kCreate, name), !exists);
      model.try_emplace(name);
    } else if (choice < 4) {
      ASSERT_EQ(change(choice == 2 ? PipelineAction::kPause : PipelineAction::kResume, name), exists);
      if (exists) model[name].paused = choice == 2;
    } else if (choice == 4) {
      ASSERT_EQ(change(PipelineAction::kDrop, name), exists);
      model.erase(name);
    } else if (choice == 5) {
      resign();
      lead();
      for (const auto& [running, job] : port_.workers)
        ASSERT_EQ(job.checkpoint.version, model.at(running).checkpoint.version);
    } else if (exists && !model[name].paused) {
      const model::PipelineCheckpoint next{.version = model[name].checkpoint.version + 1,
                                           .tables = {{"s", fmt::format("t{}", random() % 3)}}};
      const bool taken = std::ranges::any_of(model, [&](const auto& other) {
        return other.first != name && other.second.checkpoint.tables == next.tables;
      });
      ASSERT_EQ(store(name, next).value().foreign_tables.empty(), !taken);
      if (!taken) model[name].checkpoint = next;
    }
    ASSERT_EQ(pipelines_->list(std::nullopt)->size(), model.size());
    for (const auto& [known, expected] : model) ASSERT_EQ(port_.workers.contains(known), !expected.paused);
  }
}

}  // namespace
}  // namespace strom::coordinator
