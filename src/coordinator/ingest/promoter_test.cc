// Promotions on the simulator. The tests play the worker, and stop the coordinator in the middle of requests.
#include <algorithm>
#include <array>
#include <random>

#include "coordinator/coordinator_testing.h"
#include "coordinator/ingest/pipelines.h"
#include "model/mirror_report.h"

namespace strom::coordinator {
namespace {

using namespace std::chrono_literals;

constexpr const char* kMirroredTable = "fluss.t";

struct MirrorTestPort final : IngestPort {
  explicit MirrorTestPort(async::EventLoop& on) : loop(on) {}

  async::Task<model::IngestJobResult> run_ingest_job(std::string, model::IngestJob,
                                                     async::Deadline) override {
    co_return model::IngestJobResult{.tables = {{"t", kMirroredTable}}};
  }
  async::Task<std::string> run_ingest_worker(model::IngestJob job, async::StopSource& stop) override {
    worker = job.worker;
    co_await async::sleep_until(loop, async::Deadline::until_stopped(stop));
    co_return "stopped";
  }

  async::EventLoop& loop;
  std::string worker;
};

class PromoterTest : public CoordinatorTest {
 public:
  ~PromoterTest() override { resign(); }

 protected:
  PromoterTest() {
    lead();
    server_up(0);
  }

  void lead() {
    instance_ = start();
    pipelines_.emplace(IngestContext{*runtime_, loop(), *instance_.coordinator, &port_, "c:1",
                                     metrics_.scope("test"), [] {}, &control_});
    pipelines_->start();
    run(pipelines_->until_loaded()).value();
    settle();
  }
  // A request that is in flight must end before its objects go away.
  void resign() {
    instance_.coordinator->resign("test");
    std::optional<bool> ended;
    scope_.spawn(keep_end(pipelines_->stop(), &ended));
    STROM_CHECK(world_.run_until([&] { return ended.has_value(); }, 1min), "stop() does not end");
    world_.run_for(15s);
    pipelines_.reset();
    stop(instance_);
  }
  void create_mirror() {
    const model::Pipeline pipeline{
        .name = "m", .from = "kafka://h", .include = {"t"}, .settings = {{"mode", "mirror"}}};
    run(pipelines_->change({model::PipelineAction::kCreate, pipeline})).value();
    CreateTable event = table("t");
    event.descriptor.properties.set(model::kMirrorKey,
                                    model::MirrorMark{"m", status().pipeline.id}.to_string());
    pipelines_->admit_mark(event).value();
    run(instance_.coordinator->submit(event)).value();
    settle();
  }
  Status drop_mirror(bool force) {
    STROM_TRY(
        run(pipelines_->change({.action = model::PipelineAction::kDrop, .pipeline = {"m"}, .force = force})));
    return {};
  }
  void let_leader_report(int64_t end) {
    const BucketState& led = target().buckets.at(BucketId(0));
    control_.reports[ServerId(0)][bucket(target().id().value)] = {.role = ReplicaReport::Role::kLeader,
                                                                  .epoch = led.leadership.leader_epoch,
                                                                  .log_end = model::Offset(end)};
  }
  const TableState& target() const {
    return *instance_.coordinator->state().find_table(TablePath{"fluss", "t"});
  }
  std::optional<model::MirrorMark> mark() const { return model::mirror_of(target().registration.properties); }
  model::PipelineStatus status() const { return pipelines_->list("m").value().at(0); }
  std::optional<model::Promotion> promotion() const { return status().report.tables.at(0).mirror->promotion; }
  model::MirrorOrders report(model::MirrorProgress progress, std::string error = {}) {
    model::PipelineReport sent{.tables = {{"t", kMirroredTable, model::IngestTableState::kStreaming}},
                               .error = std::move(error)};
    sent.tables[0].mirror.set(std::move(progress));
    return *run(pipelines_->heartbeat({"m", port_.worker, std::move(sent)})).value().mirror;
  }
  model::PromotionRequest request(bool force = false) const {
    return {.pipeline = "m", .pipeline_id = status().pipeline.id, .all = true, .force = force};
  }
  model::PromotionResult promote(model::PromotionRequest asked) {
    return run(pipelines_->promote(std::move(asked))).value();
  }
  // Returns the number of the request for which the worker has reported.
  int64_t prepare(int64_t end) {
    promote(request());
    const int64_t number = report({}).requests.at(kMirroredTable);
    report({.request = number, .held = true, .final_offsets = model::ShardOffsets{{"0", end}}});
    return number;
  }

  MirrorTestPort port_{loop()};
  MetricRegistry metrics_;
  Instance instance_;
  std::optional<Pipelines> pipelines_;
};

TEST_F(PromoterTest, AnAbandonedRequestEndsAndItsReportPromotesNothing) {
  create_mirror();
  const int64_t number = prepare(5);
  world_.run_for(7s);
  const model::MirrorProgress stale{.request = number, .final_offsets = model::ShardOffsets{{"0", 5}}};
  EXPECT_TRUE(report(stale).requests.empty());
  EXPECT_FALSE(promote(request()).confirmed);
  EXPECT_TRUE(mark().has_value());
  prepare(6);
  EXPECT_TRUE(promote(request()).confirmed);
  EXPECT_EQ(report({}).promoted.at(kMirroredTable).final_offsets.at("0"), 6);
}

TEST_F(PromoterTest, ASealedTopicIsPromotedByTheNextCoordinatorWithTheLastKnownLag) {
  create_mirror();
  report({.lag_records = 12});
  model::PipelineCheckpoint checkpoint{.version = 1, .tables = {{"t", kMirroredTable}}};
  run(pipelines_->heartbeat({"m", port_.worker, {}, std::move(checkpoint)})).value();
  EXPECT_FALSE(promote(request(true)).confirmed);
  EXPECT_TRUE(mark().value().sealed);
  resign();
  lead();
  let_leader_report(9);
  world_.run_for(3s);
  EXPECT_FALSE(mark().has_value());
  EXPECT_EQ(promotion().value().final_offsets.at("0"), 9);
  EXPECT_EQ(promotion().value().lag.value().records, 12);
}

TEST_F(PromoterTest, LateRecordsOutlastTheirSourceUntilTheyAreAccepted) {
  create_mirror();
  prepare(5);
  ASSERT_TRUE(promote(request()).confirmed);
  report({.late = {{"0", 5, 8}}});
  resign();
  lead();
  report({}, "connection refused");
  EXPECT_EQ(status().report.error, "");
  EXPECT_EQ(model::ranges_text(promotion().value().late, true), "partition 0 offsets 5-7");
  promote({.pipeline = "m", .all = true, .accept_late = true});
  report({.late = {{"0", 5, 8}}});
  EXPECT_TRUE(promotion().value().late.empty());
  report({.late = {{"0", 5, 9}}});
  EXPECT_EQ(model::ranges_text(promotion().value().late, true), "partition 0 offset 8");
}

TEST_F(PromoterTest, OnlyATargetKeepsAMark) {
  create_mirror();
  CreateTable copy = table("copy");
  copy.descriptor.properties.set(model::kMirrorKey, mark().value().to_string());
  const CreateTable marked_copy = copy;
  EXPECT_TRUE(pipelines_->admit_mark(copy).ok());
  EXPECT_FALSE(copy.descriptor.properties.contains(model::kMirrorKey));
  const AlterTable reset{.path = target().path, .reset = {std::string(model::kMirrorKey)}};
  EXPECT_EQ(run(instance_.coordinator->submit(reset)).code(), ErrorCode::kInvalidAlterTable);
  EXPECT_FALSE(drop_mirror(false).ok());
  EXPECT_TRUE(drop_mirror(true).ok());
  EXPECT_FALSE(mark().has_value());
  copy = marked_copy;
  EXPECT_FALSE(pipelines_->admit_mark(copy).ok());
  run(instance_.coordinator->submit(marked_copy)).value();  // as after a restore without the pipeline
  settle();
  const TableState* released = instance_.coordinator->state().find_table(marked_copy.path);
  EXPECT_FALSE(released->registration.properties.contains(model::kMirrorKey));
}

TEST_F(PromoterTest, AFailoverAtAnyMomentLeavesTheMarkOrThePromotion) {
  std::mt19937 random(1);
  std::array<int, 2> interrupted_with_mark{};
  for (int64_t round = 0; round < 40; ++round) {
    SCOPED_TRACE(round);
    create_mirror();
    const bool force = random() % 2 == 0;
    let_leader_report(round);
    if (!force) prepare(round);
    std::optional<Result<model::PromotionResult>> first;
    scope_.spawn(keep(pipelines_->promote(request(force)), &first));
    if (random() % 4 != 0) world_.run_for(std::chrono::microseconds(int64_t{1} << (random() % 18)));
    resign();
    ASSERT_TRUE(first.has_value());
    control_.reports.clear();
    lead();
    ASSERT_NE(mark().has_value(), promotion().has_value());
    ASSERT_FALSE(first->ok() && first->value().confirmed && mark().has_value());
    ++interrupted_with_mark[mark() ? 1 : 0];
    let_leader_report(round);
    if (mark() && !force) prepare(round);
    ASSERT_TRUE(promote(request(force)).confirmed);
    ASSERT_FALSE(mark().has_value());
    ASSERT_EQ(promotion().value().final_offsets.at("0"), round);
    ASSERT_TRUE(drop_mirror(false).ok());
    run(instance_.coordinator->submit(DropTable{target().path})).value();
  }
  EXPECT_GT(std::ranges::min(interrupted_with_mark), 0);
}

}  // namespace
}  // namespace strom::coordinator
