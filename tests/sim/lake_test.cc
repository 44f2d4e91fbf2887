// Real tiering workers and a real cluster, with a lake in memory: the lake has every acknowledged row exactly
// once, although workers, the coordinator and leaders are killed and paused at every step of a round.
#include <set>

#include <gtest/gtest.h>

#include "async/join.h"
#include "client/admin.h"
#include "client/append_writer.h"
#include "client/lake_removal.h"
#include "client/log_scanner.h"
#include "client/truncation.h"
#include "client/upsert_writer.h"
#include "coordinator/lake/ports.h"
#include "coordinator/release_guard.h"
#include "lake/tiering_snapshot.h"
#include "lake/worker.h"
#include "rpc/codec.h"
#include "rpc/predicate_decoding.h"
#include "tests/sim/object_store.h"
#include "tests/sim/seeds.h"
#include "tests/sim/sim_cluster.h"

namespace strom::sim {
namespace {

using async::Deadline;
using async::Task;
using namespace std::chrono_literals;

const model::TablePath kLakeTable{"fluss", "tiered"};
constexpr int64_t kLakeRows = 400;
constexpr int32_t kLakeBuckets = 2;

Deadline lake_deadline(client::Connection& connection) { return Deadline::after(connection.loop(), 5min); }

struct AcceptingCatalog final : coordinator::LakePort {
  Task<Status> apply(coordinator::LakeOperation, model::Properties, Deadline) override { co_return Status(); }
  Task<std::string> run_worker(std::string, model::Properties, async::StopSource&) override {
    co_return "no built-in worker";
  }
};

using LakeRows = std::map<model::TableBucket, std::vector<int64_t>>;

struct ModelLake {
  std::optional<lake::TieringSnapshot> newest;
  LakeRows rows;
  // Called at each step of a round, which then lasts a while.
  std::function<void(size_t worker, std::string_view step)> on_step;
};

class ModelTiering final : public lake::TableTiering {
 public:
  ModelTiering(ModelLake& lake, size_t worker, async::SimRuntime& process, client::Connection& connection,
               model::TableInfo table)
      : lake_(lake), worker_(worker), process_(process), connection_(connection), table_(std::move(table)) {}

  Task<Result<model::LakeSighting>> refresh(std::string) override {
    STROM_CO_TRY(co_await step("refresh"));
    base_ = lake_.newest;
    co_return base_ ? model::LakeSighting{base_->id, base_->offsets_path, base_->id, true}
                    : model::LakeSighting();
  }
  Task<Result<bool>> has_rows_of(model::LakeRecord) override { co_return false; }
  Task<Result<lake::Written>> write(model::LakeRecord record, bool) override {
    model::LakeOffsets& tiered = record.offsets;
    const auto ends = STROM_CO_TRY(
        co_await client::Admin(connection_)
            .offsets({table_.path, std::nullopt}, client::Position::latest(), lake_deadline(connection_)));
    lake::Written written;
    for (int32_t i = 0; i < kLakeBuckets; ++i) {
      const model::TableBucket bucket{table_.table_id, std::nullopt, model::BucketId(i)};
      const model::Offset from = tiered.try_emplace(bucket, 0).first->second;
      const model::Offset to = ends[static_cast<size_t>(i)];
      if (to <= from) continue;
      STROM_CO_TRY(co_await step("write"));
      STROM_CO_TRY(co_await read({bucket, std::nullopt, from, to}));
      written.offsets[bucket] = to;
    }
    written.commits = !written.offsets.empty();
    if (written.commits) STROM_CO_TRY(co_await step("prepare"));
    co_return written;
  }
  Task<Result<bool>> compact() override {
    STROM_CO_TRY(co_await step("compact"));
    co_return process_.world().chance(0.3);
  }
  Task<Result<int64_t>> remove(model::RemovalOrderPtr order, model::LakeOffsets /*tiered*/) override {
    const Slice encoded = Slice::copy(as_bytes(order->predicate.value()));
    const format::Predicate where =
        rpc::decode_predicate(rpc::parse_message<proto::PbPredicate>(encoded).value(), table_.schema).value();
    for (const auto& [bucket, ids] : lake_.rows) {
      for (const int64_t id : ids) {
        if (where.matches({{id}})) removed_.insert(id);
      }
    }
    STROM_CO_TRY(co_await step("remove"));
    co_return static_cast<int64_t>(removed_.size());
  }
  Task<Result<int64_t>> commit(std::string offsets_path) override {
    STROM_CO_TRY(co_await step("commit"));
    if (lake_.newest != base_) co_return Error{ErrorCode::kFencedTieringEpoch, "another snapshot came first"};
    const auto id = static_cast<int64_t>(process_.random() >> 1);
    lake_.newest = lake::TieringSnapshot{id, std::move(offsets_path)};
    for (const auto& [bucket, ids] : std::exchange(uncommitted_, {}))
      std::ranges::copy(ids, std::back_inserter(lake_.rows[bucket]));
    for (auto& [bucket, ids] : lake_.rows)
      std::erase_if(ids, [this](int64_t row) { return removed_.contains(row); });
    removed_.clear();
    STROM_CO_TRY(co_await step("register"));
    co_return id;
  }
  Task<void> abort() override {
    uncommitted_.clear();
    removed_.clear();
    co_return;
  }
  Task<Result<lake::Written>> refill(model::LakeRecord, lake::RefillOrder) override {
    co_return Error{ErrorCode::kInvalidTable, "these tests refill no table"};
  }
  Task<Status> clean_up(int64_t, std::optional<int64_t>) override { return step("clean up"); }
  // A cancelled round may still commit, as a real one does that was paused inside the call.
  void cancel() override {}
  size_t cached_bytes() const override { return 0; }

 private:
  Task<Status> step(std::string_view name) {
    lake_.on_step(worker_, name);
    co_await connection_.pause(std::chrono::milliseconds(process_.world().random(1, 20)), {});
    if (process_.crashed() || process_.world().chance(0.02))
      co_return Error{ErrorCode::kRequestTimeOut, "the store did not respond"};
    co_return Status();
  }

  Task<Status> read(client::BucketRange range) {
    auto scanner = STROM_CO_TRY(
        co_await client::LogScanner::open_range(connection_, table_, {}, range, lake_deadline(connection_)));
    Status status;
    while (status.ok() && !scanner->finished()) {
      const auto batches = co_await scanner->poll(lake_deadline(connection_));
      if (!batches.ok()) status = batches.error();
      for (size_t i = 0; batches.ok() && i < batches->size(); ++i) {
        const auto rows = (*batches)[i].decode();
        for (const format::RowValue& row : rows.value())
          uncommitted_[range.bucket].push_back(row.fields[0].get<int64_t>());
      }
    }
    co_await scanner->close();
    co_return status;
  }

  ModelLake& lake_;
  const size_t worker_;
  async::SimRuntime& process_;
  client::Connection& connection_;
  const model::TableInfo table_;
  std::optional<lake::TieringSnapshot> base_;
  LakeRows uncommitted_;
  std::set<int64_t> removed_;
};

// A client process on a machine of its own, optionally with a tiering worker.
class LakeProcess {
 public:
  LakeProcess(async::SimWorld& world, const std::string& name, std::chrono::seconds request_timeout = 5s)
      : world_(world), machine_(world.add_machine(name)), request_timeout_(request_timeout) {}
  async::SimMachine& machine() { return machine_; }
  client::Connection& connection() { return *connection_; }

  void start() {
    runtime_ = machine_.boot();
    const client::ConnectionOptions options{
        .servers = {{"server-0", 9123}, {"server-1", 9123}, {"server-2", 9123}},
        .request_timeout = request_timeout_};
    connection_ = await(client::Connection::open(*runtime_, runtime_->loop(0), options,
                                                 Deadline::after(runtime_->loop(0), 5min)))
                      .value();
  }
  void start_worker(ModelLake& lake, size_t number) {
    start();
    await(then_true(open_worker(lake, number)));
  }
  void stop() {
    if (worker_ != nullptr) await(then_true(worker_->stop()));
    worker_.reset();
    await(then_true(connection_->close()));
    connection_.reset();
    runtime_.reset();
  }
  template <class T>
  T await(Task<T> task) {
    return run(world_, runtime_->loop(0), std::move(task));
  }

 private:
  Task<void> open_worker(ModelLake& lake, size_t number) {
    worker_ = std::make_unique<lake::Worker>(*connection_, lake::WorkerOptions{.name = machine_.name()},
                                             [this, &lake, number](const model::TableInfo& table) {
                                               return std::make_unique<ModelTiering>(lake, number, *runtime_,
                                                                                     *connection_, table);
                                             });
    co_return;
  }

  async::SimWorld& world_;
  async::SimMachine& machine_;
  const std::chrono::seconds request_timeout_;
  std::unique_ptr<async::SimRuntime> runtime_;
  std::unique_ptr<client::Connection> connection_;
  std::unique_ptr<lake::Worker> worker_;
};

Task<Status> append_lake_rows(client::Connection* connection, int64_t first, int64_t end) {
  auto writer = STROM_CO_TRY(
      co_await client::AppendWriter::open(*connection, kLakeTable, {}, lake_deadline(*connection)));
  Status status;
  for (int64_t id = first; id < end && status.ok(); ++id)
    status = co_await writer->append({{id}}, lake_deadline(*connection));
  if (status.ok()) status = co_await writer->flush(lake_deadline(*connection));
  co_await writer->close();
  co_return status;
}

// Removes two rows, and names a third that is written only afterwards.
Task<void> remove_model_rows(client::Connection* connection, int64_t first, async::Duration patience,
                             std::optional<Result<client::LakeRemovalResult>>* outcome) {
  const auto table = co_await client::Admin(*connection).table(kLakeTable, lake_deadline(*connection));
  const std::vector<format::Value> ids = {format::Value(first), format::Value(first + 1),
                                          format::Value(kLakeRows + first)};
  client::LakeRemoval removal{
      table.value(), format::Predicate::compare(table->schema, 0, format::Operator::kIn, ids).value()};
  *outcome = co_await client::remove_from_lake(*connection, std::move(removal),
                                               Deadline::after(connection->loop(), patience));
}

class LakeScenario {
 public:
  LakeScenario(uint64_t seed, bool removes)
      : removes_(removes),
        world_(seed),
        store_(world_),
        cluster_(world_, 3, {.replication_factor = 3, .object_store = &store_, .lake = &catalog_}),
        client_(world_, "client"),
        workers_{LakeProcess(world_, "worker-0"), LakeProcess(world_, "worker-1")} {}

  void play(std::set<std::string>& faults) {
    lake_.on_step = [this](size_t worker, std::string_view step) {
      if (step == wanted_step_) reached_by_ = worker;
    };
    ASSERT_TRUE(cluster_.start().ok());
    client_.start();
    create_table();
    for (size_t i = 0; i < workers_.size(); ++i) workers_[i].start_worker(lake_, i);
    constexpr int64_t kRowsPerFault = 20;
    for (int64_t first = 0; first < kLakeRows; first += kRowsPerFault) {
      append(first, first + kRowsPerFault);
      constexpr std::array kSteps{"refresh", "write", "prepare", "commit", "register", "compact", "clean up"};
      wanted_step_ = kSteps[world_.random(0, kSteps.size() - 1)];
      reached_by_.reset();
      if (removes_) {
        remove_under_fault(first);
        continue;
      }
      if (world_.run_until([&] { return reached_by_.has_value(); }, 5s))
        faults.insert(fmt::format("{} at {}", inject_fault(), wanted_step_));
    }
    check_lake();
    client_.stop();
    EXPECT_TRUE(cluster_.stop().ok());
  }

  // A restore records itself while the worker is paused in a compaction.
  void fence_a_round() {
    std::string last_step;
    lake_.on_step = [&](size_t, std::string_view step) { last_step = step; };
    ASSERT_TRUE(cluster_.start().ok());
    client_.start();
    create_table();
    workers_[0].start_worker(lake_, 0);
    append(0, 20);
    EXPECT_TRUE(world_.run_until([&] { return last_step == "compact"; }, 5min));
    workers_[0].machine().pause();
    const server::Services& home = cluster_.coordinator().server().services();
    const coordinator::ReleaseGuard guard{*home.facts().remote, home.loop()};
    run(world_, home.loop(), guard.record_restore(model::CoordinatorEpoch(99))).value();
    workers_[0].machine().resume();
    EXPECT_FALSE(world_.run_until([&] { return last_step == "clean up"; }, 2min));
    workers_[0].stop();
    client_.stop();
    EXPECT_TRUE(cluster_.stop().ok());
  }

 private:
  void append(int64_t first, int64_t end) {
    EXPECT_TRUE(client_.await(append_lake_rows(&client_.connection(), first, end)).ok());
    for (int64_t id = first; id < end; ++id) expected_.insert(id);
    appended_ += end - first;
  }

  // Some clients give up while the round runs.
  void remove_under_fault(int64_t first) {
    if (world_.chance(0.3)) wanted_step_ = "remove";
    const async::Duration patience =
        std::chrono::milliseconds(world_.chance(0.7) ? 300'000 : world_.random(0, 500));
    std::optional<Result<client::LakeRemovalResult>> outcome;
    async::TaskScope scope(client_.connection().loop());
    scope.spawn(remove_model_rows(&client_.connection(), first, patience, &outcome));
    std::string fault;
    if (world_.run_until([&] { return reached_by_ || outcome; }, 5s) && !outcome) fault = inject_fault();
    EXPECT_TRUE(world_.run_until([&] { return outcome.has_value(); }, 10min));
    client_.await(then_true(scope.stop()));
    append(kLakeRows + first, kLakeRows + first + 1);
    for (const int64_t id : {first, first + 1}) {
      expected_.erase(id);
      if (!outcome.value().ok()) doubtful_.insert(id);
    }
    if (outcome->ok()) EXPECT_EQ((*outcome)->rows, 2) << fault;
  }

  void create_table() {
    const model::TableDescriptor table{
        .schema = model::SchemaBuilder().column("id", model::DataType::big_int()).build().value(),
        .distribution = model::Distribution{kLakeBuckets, {"id"}},
        .properties = {{"table.datalake.enabled", "true"},
                       {"table.datalake.freshness", "500ms"},
                       {"table.datalake.auto-compaction", "true"}}};
    client::Admin admin(client_.connection());
    const Status created = client_.await(
        admin.create_table(kLakeTable, table, client::IfExists::kFail, lake_deadline(client_.connection())));
    EXPECT_TRUE(created.ok()) << created.error().message;
    table_ = client_.await(admin.table(kLakeTable, lake_deadline(client_.connection()))).value().table_id;
  }

  // An outage is often longer than the timeouts of sessions and workers.
  std::string inject_fault() {
    const size_t worker = *reached_by_;
    world_.run_for(std::chrono::microseconds(world_.chance(0.5) ? 0 : world_.random(0, 30'000)));
    const auto outage = std::chrono::milliseconds(world_.random(0, 25'000));
    const bool kill = world_.chance(0.5);
    const uint64_t victim = world_.random(0, 2);
    const auto leader = cluster_.leadership({table_, std::nullopt, model::BucketId(0)}).value().leader;
    SimServer& server =
        victim == 1 ? cluster_.coordinator() : cluster_.tablet_server(std::max(leader.value, 0));
    async::SimMachine& machine = victim == 0 ? workers_[worker].machine() : server.machine();
    if (!kill) {
      machine.pause();
      world_.run_for(outage);
      machine.resume();
    } else if (victim == 0) {
      machine.crash(async::Crash::kProcess);
      workers_[worker].stop();
      workers_[worker].start_worker(lake_, worker);
    } else {
      server.crash(async::Crash::kProcess);
      world_.run_for(outage);
      EXPECT_TRUE(server.start().ok());
    }
    return fmt::format("{} {}",
                       victim == 0   ? "worker"
                       : victim == 1 ? "coordinator"
                                     : "leader",
                       kill ? "killed" : "paused");
  }

  void check_lake() {
    client::LakeClient coordinator(client_.connection());
    int64_t registered_rows = 0;
    for (int attempt = 0; attempt < 60 && registered_rows != appended_; ++attempt) {
      world_.run_for(5s);
      const auto snapshot =
          client_.await(coordinator.readable_snapshot(kLakeTable, lake_deadline(client_.connection())));
      if (!snapshot.ok() || !*snapshot) continue;
      registered_rows = 0;
      for (const auto& [bucket, offset] : (*snapshot)->offsets) registered_rows += offset.value;
    }
    for (LakeProcess& worker : workers_) worker.stop();
    EXPECT_EQ(registered_rows, appended_);
    EXPECT_NE(store_.find(lake_.newest.value().offsets_path), nullptr);
    std::vector<int64_t> ids;
    for (const auto& [bucket, rows] : lake_.rows) std::ranges::copy(rows, std::back_inserter(ids));
    std::ranges::sort(ids);
    std::erase_if(ids, [this](int64_t id) { return doubtful_.contains(id); });
    EXPECT_EQ(ids, std::vector(expected_.begin(), expected_.end()));
    if (removes_) EXPECT_LT(doubtful_.size(), 40) << "no removal has succeeded";
  }

  const bool removes_;
  std::set<int64_t> expected_, doubtful_;  // The latter were named by a removal that failed.
  int64_t appended_ = 0;
  async::SimWorld world_;
  AcceptingCatalog catalog_;
  SimObjectStore store_;
  SimCluster cluster_;
  ModelLake lake_;
  LakeProcess client_;
  std::array<LakeProcess, 2> workers_;
  model::TableId table_;
  std::string_view wanted_step_;
  std::optional<size_t> reached_by_;
};

TEST(LakeTiering, EveryRowIsInTheLakeOnceOverManySeeds) {
  set_up_logging();
  std::set<std::string> faults;
  for (const uint64_t seed : seeds(10, 300)) {
    SCOPED_TRACE(run_again(seed));
    LakeScenario(seed, false).play(faults);
  }
  if (many_seeds()) EXPECT_GE(faults.size(), 36);  // of 42 combinations of victim, fault and step
}

TEST(LakeTiering, ARoundExpiresNoSnapshotAfterARestore) {
  set_up_logging();
  LakeScenario(1, false).fence_a_round();
}

// A client removes rows meanwhile. No removal takes a row that was written after it had ended.
TEST(LakeTiering, RemovalsTakeOnlyEarlierRowsOverManySeeds) {
  set_up_logging();
  std::set<std::string> faults;
  for (const uint64_t seed : seeds(5, 150)) {
    SCOPED_TRACE(run_again(seed));
    LakeScenario(seed, true).play(faults);
  }
}

// A drop waits for a paused worker to tier its partition, while other requests change the table.
class WaitingDrop : public ::testing::Test {
 protected:
  void SetUp() override {
    set_up_logging();
    ASSERT_TRUE(cluster_.start().ok());
    client_.start();
    ASSERT_TRUE(client_.await(fill_partition()).ok());
    lake_.on_step = [this](size_t, std::string_view) { is_tiering_ = true; };
    worker_.start_worker(lake_, 0);
    ASSERT_TRUE(world_.run_until([this] { return is_tiering_; }, 1min));
    worker_.machine().pause();
  }

  void TearDown() override {
    worker_.machine().crash(async::Crash::kProcess);
    worker_.stop();
    client_.stop();
    EXPECT_TRUE(cluster_.stop().ok());
  }

  // With the default delay, the backlog outlasts the drop's wait of ten seconds.
  Status drop_beside(const std::vector<coordinator::Event>& events, client::IfMissing if_missing,
                     async::Duration delay = 9950ms) {
    client::Admin admin(client_.connection());
    return run_beside(
        admin.drop_partition(kLakeTable, spec_, if_missing, lake_deadline(client_.connection())), events,
        delay);
  }

  // Starts the request, and after the delay queues the events behind a backlog.
  Status run_beside(Task<Status> request, const std::vector<coordinator::Event>& events,
                    async::Duration delay) {
    std::optional<Status> dropped;
    async::TaskScope scope(client_.connection().loop());
    scope.spawn(keep_result(std::move(request), dropped));
    world_.run_for(delay);
    EXPECT_FALSE(dropped.has_value());
    SimServer& leader = cluster_.coordinator();
    std::vector<Task<Status>> requests;
    const auto queue = [&](const coordinator::Event& event) {
      requests.push_back(leader.server().coordinator().submit(event));
    };
    for (int i = 0; i < 900; ++i) queue(coordinator::CreateDatabase{fmt::format("backlog{}", i), {}});
    std::ranges::for_each(events, queue);
    for (const Status& done :
         run(world_, leader.home_loop(), async::when_all(leader.home_loop(), std::move(requests))))
      EXPECT_TRUE(done.ok());
    EXPECT_TRUE(world_.run_until([&] { return dropped.has_value(); }, 10min));
    client_.await(then_true(scope.stop()));
    return dropped.value();
  }

  std::vector<coordinator::Event> recreation(const model::TablePath& path = kLakeTable) const {
    return {coordinator::DropPartition{path, spec_}, coordinator::CreatePartition{path, spec_}};
  }
  const auto& partitions(const model::TablePath& path = kLakeTable) {
    return cluster_.coordinator().server().coordinator().state().find_table(path)->partitions;
  }
  LakeProcess& process() { return client_; }

 private:
  Task<Status> fill_partition() {
    const Deadline deadline = lake_deadline(client_.connection());
    model::SchemaBuilder schema;
    schema.column("id", model::DataType::big_int()).column("part", model::DataType::big_int());
    const model::TableDescriptor table{
        .schema = schema.primary_key({"id", "part"}).build().value(),
        .partition_keys = {"part"},
        .properties = {{"table.datalake.enabled", "true"}, {"table.datalake.freshness", "500ms"}}};
    client::Admin admin(client_.connection());
    STROM_CO_TRY(co_await admin.create_table(kLakeTable, table, client::IfExists::kFail, deadline));
    const auto writer =
        STROM_CO_TRY(co_await client::UpsertWriter::open(client_.connection(), kLakeTable, {}, deadline));
    Status status = co_await writer->upsert({{int64_t{7}, int64_t{1}}}, deadline);
    if (status.ok()) status = co_await writer->flush(deadline);
    co_await writer->close();
    co_return status;
  }

  const model::PartitionSpec spec_{{{"part", "1"}}};
  async::SimWorld world_{1};
  AcceptingCatalog catalog_;
  SimObjectStore store_{world_};
  SimCluster cluster_{world_, 3, {.replication_factor = 3, .object_store = &store_, .lake = &catalog_}};
  ModelLake lake_;
  bool is_tiering_ = false;
  LakeProcess client_{world_, "client", 1min};
  LakeProcess worker_{world_, "worker"};
};

TEST_F(WaitingDrop, SparesANewPartitionOfTheSameName) {
  EXPECT_TRUE(drop_beside(recreation(), client::IfMissing::kIgnore).ok());
  EXPECT_EQ(partitions().size(), 1);
}

TEST_F(WaitingDrop, FailsIfAnotherDropCameFirst) {
  const Status dropped = drop_beside(recreation(), client::IfMissing::kFail);
  ASSERT_FALSE(dropped.ok());
  EXPECT_EQ(dropped.error().code, ErrorCode::kPartitionNotExists);
  EXPECT_EQ(partitions().size(), 1);
}

TEST_F(WaitingDrop, FailsIfTheTableIsDropped) {
  const Status dropped = drop_beside({coordinator::DropTable{kLakeTable}}, client::IfMissing::kIgnore, 1s);
  ASSERT_FALSE(dropped.ok());
  EXPECT_EQ(dropped.error().code, ErrorCode::kTableNotExist);
}

Task<Result<model::TableInfo>> fill_partitioned_log(client::Connection* connection, model::TablePath path) {
  const Deadline deadline = lake_deadline(*connection);
  model::SchemaBuilder schema;
  schema.column("id", model::DataType::big_int()).column("part", model::DataType::big_int());
  const model::TableDescriptor table{.schema = schema.build().value(), .partition_keys = {"part"}};
  client::Admin admin(*connection);
  STROM_CO_TRY(co_await admin.create_table(path, table, client::IfExists::kFail, deadline));
  const auto writer = STROM_CO_TRY(co_await client::AppendWriter::open(*connection, path, {}, deadline));
  Status status = co_await writer->append({{int64_t{7}, int64_t{1}}}, deadline);
  if (status.ok()) status = co_await writer->flush(deadline);
  co_await writer->close();
  STROM_CO_TRY(status);
  co_return co_await admin.table(path, deadline);
}

Task<Status> truncate_one_row(client::Connection* connection, model::TableInfo table) {
  const int64_t rows =
      STROM_CO_TRY(co_await client::truncate_table(*connection, table, lake_deadline(*connection)));
  EXPECT_EQ(rows, 1);
  co_return Status();
}

// This drop waits only for the backlog.
TEST_F(WaitingDrop, OfATruncationSparesANewPartition) {
  const model::TablePath log{"fluss", "log"};
  const model::TableInfo table = process().await(fill_partitioned_log(&process().connection(), log)).value();
  const model::PartitionId first = partitions(log).at("1").registration.partition_id;
  EXPECT_TRUE(run_beside(truncate_one_row(&process().connection(), table), recreation(log), 0s).ok());
  EXPECT_EQ(partitions(log).at("1").registration.partition_id.value, first.value + 1);
}

TEST_F(WaitingDrop, OfATruncationLeavesADroppedPartitionDropped) {
  const model::TablePath log{"fluss", "log"};
  const model::TableInfo table = process().await(fill_partitioned_log(&process().connection(), log)).value();
  EXPECT_TRUE(
      run_beside(truncate_one_row(&process().connection(), table), {recreation(log).front()}, 0s).ok());
  EXPECT_TRUE(partitions(log).empty());
}

}  // namespace
}  // namespace strom::sim
