// An overwrite, a truncation, a switch, a rebuild and their undo leave a table with exactly its old rows or
// its new ones, whichever process dies or stands still. STROM_SIM_SEED runs one seed alone.
#include "client/refill.h"

#include <gtest/gtest.h>

#include "async/sim_net.h"
#include "client/append_writer.h"
#include "client/ingest.h"
#include "client/kv_scanner.h"
#include "client/log_scanner.h"
#include "client/upsert_writer.h"
#include "ingest/jobs.h"
#include "model/node_paths.h"
#include "model/rebuild.h"
#include "tests/sim/object_store.h"
#include "tests/sim/pipelines/ingest_children.h"
#include "tests/sim/seeds.h"
#include "tests/sim/sim_cluster.h"

namespace strom::sim::refill {
namespace {

using async::Deadline;
using async::Task;
using format::RowValue;
using namespace std::chrono_literals;

using Row = std::tuple<std::string, int32_t, int64_t>;  // partition, key and generation
using Rows = std::multiset<Row>;
const model::TablePath kRefilled{"db", "refilled"};

struct Shape {
  bool is_keyed = false;
  bool is_partitioned = false;
  bool logs_results = false;
  bool is_diskless = false;

  model::TableDescriptor descriptor() const {
    model::SchemaBuilder schema;
    schema.column("p", model::DataType::string())
        .column("k", model::DataType::integer())
        .column("g", model::DataType::big_int());
    if (is_keyed) schema.primary_key({"p", "k"});
    model::TableDescriptor table{.schema = schema.build().value(),
                                 .distribution = model::Distribution{2, {}}};
    if (is_partitioned) table.partition_keys = {"p"};
    if (is_keyed && logs_results) table.properties.set("table.changelog.image", "WAL");
    if (is_diskless) table.properties.set("table.storage", "object");
    return table;
  }
};

// The statements of one client.
struct Statements {
  client::Connection& connection;
  Shape shape;

  Deadline in_time() const { return Deadline::after(connection.loop(), 10min); }

  template <class Writer, class Add>
  Task<Status> write_with(model::TablePath path, Rows rows, Add add) const {
    const auto writer = STROM_CO_TRY(co_await Writer::open(connection, std::move(path), {}, in_time()));
    Status written;
    for (const auto& [partition, key, generation] : rows) {
      if (written.ok())
        written = co_await ((*writer).*add)(RowValue{{partition, key, generation}}, in_time());
      if (written.ok() && key % 4 == 0) written = co_await writer->flush(in_time());
    }
    if (written.ok()) written = co_await writer->flush(in_time());
    co_await writer->close();
    co_return written;
  }
  Task<Status> write(model::TablePath path, Rows rows) const {
    if (shape.is_keyed)
      return write_with<client::UpsertWriter>(std::move(path), std::move(rows),
                                              &client::UpsertWriter::upsert);
    return write_with<client::AppendWriter>(std::move(path), std::move(rows), &client::AppendWriter::append);
  }

  template <class Scanner>
  Task<Result<Rows>> read_with() const {
    const auto scanner = STROM_CO_TRY(co_await Scanner::open(connection, kRefilled, {}, in_time()));
    Rows rows;
    Status read;
    while (read.ok() && !scanner->finished()) {
      const auto polled = co_await scanner->poll(in_time());
      if (!polled.ok()) read = polled.error();
      for (size_t i = 0; read.ok() && i < polled->size(); ++i) {
        for (const RowValue& row : (*polled)[i].decode().value())
          rows.emplace(row.fields[0].get<std::string>(), row.fields[1].get<int32_t>(),
                       row.fields[2].get<int64_t>());
      }
    }
    co_await scanner->close();
    STROM_CO_TRY(read);
    co_return rows;
  }
  Task<Result<Rows>> read() const {
    return shape.is_keyed ? read_with<client::KvScanner>() : read_with<client::LogScanner>();
  }

  // Returns whether the statement was decided. `stop` interrupts it, as Ctrl-C does.
  Task<Result<bool>> overwrite(model::PartitionSpec scope, std::optional<Rows> rows,
                               async::StopSource* stop) const {
    client::Refill refill(connection,
                          STROM_CO_TRY(co_await client::Admin(connection).table(kRefilled, in_time())), scope,
                          rows.has_value());
    const auto obstacle = co_await refill.begin(in_time());
    if (!obstacle.ok() || !obstacle->empty()) co_return false;
    if (!rows || (co_await write(refill.successor(), *rows)).ok()) (void)co_await refill.finish(2min, stop);
    co_return STROM_CO_TRY(co_await refill.leave(in_time())).step != client::RefillReport::Step::kBuilding;
  }

  Task<Result<bool>> replace_table(Rows rows, async::StopSource* stop) const {
    client::Refill refill(connection,
                          STROM_CO_TRY(co_await client::Admin(connection).table(kRefilled, in_time())),
                          shape.descriptor());
    const auto obstacle = co_await refill.begin(in_time());
    if (!obstacle.ok() || !obstacle->empty()) co_return false;
    if ((co_await write(refill.successor(), rows)).ok()) (void)co_await refill.finish(2min, stop);
    co_return STROM_CO_TRY(co_await refill.leave(in_time())).step != client::RefillReport::Step::kBuilding;
  }

  Task<Status> begin_rebuild(model::TableInfo table, int32_t buckets, model::ReplacementId* id) const {
    *id = STROM_CO_TRY(co_await client::begin_rebuild(connection, table, in_time()));
    STROM_CO_TRY(co_await client::alter_pipeline(
        connection, {.pipeline = model::rebuild_pipeline(table, *id, buckets, {})}, in_time()));
    co_return Status();
  }

  Task<Result<bool>> finish_rebuild(model::TableInfo table, model::ReplacementId id) const {
    for (const Deadline limit = in_time(); !limit.passed(connection.loop());) {
      if (STROM_CO_TRY(co_await client::advance_rebuild(connection, table, id, in_time())).step ==
          client::RefillReport::Step::kDone)
        co_return true;
    }
    co_return false;
  }

  // Writes new keys until `stop`, with one writer for as long as that works. Returns how often it has failed.
  template <class Writer, class Add>
  Task<Result<int>> keep_writing(Add add, int32_t* key, Rows* acknowledged, Rows* doubtful,
                                 const bool* stop) const {
    int failures = 0;
    while (!*stop) {
      const auto writer = STROM_CO_TRY(co_await Writer::open(connection, kRefilled, {}, in_time()));
      Status written;
      while (!*stop && written.ok()) {
        const Rows rows{{"a", ++*key, 0}, {"b", ++*key, 0}, {"b", ++*key, 0}};
        for (const auto& [partition, number, generation] : rows) {
          if (written.ok())
            written = co_await ((*writer).*add)(RowValue{{partition, number, generation}}, in_time());
        }
        if (written.ok()) written = co_await writer->flush(in_time());
        (written.ok() ? acknowledged : doubtful)->insert(rows.begin(), rows.end());
        co_await connection.pause(Millis(connection.random() % 300), in_time());
      }
      failures += written.ok() ? 0 : 1;
      co_await writer->close();
    }
    co_return failures;
  }

  Task<Result<bool>> undo(async::StopSource* stop) const {
    const auto listed = STROM_CO_TRY(co_await client::list_replacements(connection, kRefilled, in_time()));
    const auto undone =
        co_await client::undo_replacement(connection, kRefilled, listed.at(0).id.value(), false, in_time());
    if (!undone.ok()) co_return undone.error();
    if (listed[0].is_switch()) co_return true;
    client::Refill refill(connection,
                          STROM_CO_TRY(co_await client::Admin(connection).table(kRefilled, in_time())),
                          undone->undo.value());
    (void)co_await refill.finish(2min, stop);
    STROM_CO_TRY(co_await refill.leave(in_time()));
    co_return true;
  }
};

// Two coordinators and three tablet servers.
struct Site {
  explicit Site(uint64_t seed) : world(seed) {
    set_up_logging();
    EXPECT_TRUE(cluster.start().ok());
    EXPECT_TRUE(cluster.standby().start().ok());
    EXPECT_TRUE(run(world, admin.loop(), admin.create_database(kRefilled.database)).ok());
  }
  Site(const Site&) = delete;
  Site& operator=(const Site&) = delete;
  ~Site() {
    run(world, admin.loop(), admin.close());
    EXPECT_TRUE(cluster.stop().ok());
    children.stop();
  }

  // `holds` may itself run the world.
  bool eventually(const std::function<bool()>& holds, async::Duration limit) {
    for (const async::Instant end = world.now() + limit; world.now() < end; world.run_for(100ms)) {
      if (holds()) return true;
    }
    return false;
  }

  async::SimWorld world;
  SimObjectStore store{world};
  IngestChildren children{world, {ingest::check_pipeline, ingest::run_pipeline}};
  SimCluster cluster{world,
                     3,
                     {.min_in_sync = 2,
                      .replication_factor = 3,
                      .object_store = &store,
                      .ingest = &children,
                      .writes_descriptors = true,
                      .options = {{"strom.ingest.worker-timeout", "3 s"}}}};
  SimClient admin{world, "admin", &cluster};
};

class RefillRun {
 public:
  explicit RefillRun(uint64_t seed)
      : site_(seed),
        world_(site_.world),
        runtime_(world_.add_machine("user").boot()),
        connection_(ask(client::Connection::open(
                            *runtime_, loop(),
                            {.servers = {{"coordinator", 9123}, {"server-0", 9123}}, .request_timeout = 3s},
                            Deadline::after(loop(), 1min)))
                        .value()),
        user_{*connection_, {seed % 2 == 0, seed % 4 >= 2, world_.chance(0.4), world_.chance(0.25)}} {
    ask(client::Admin(*connection_)
            .create_table(kRefilled, user_.shape.descriptor(), client::IfExists::kFail, user_.in_time()))
        .value();
    rows_ = next_rows("");
    ask(user_.write(kRefilled, rows_)).value();
  }
  RefillRun(const RefillRun&) = delete;
  RefillRun& operator=(const RefillRun&) = delete;
  ~RefillRun() { run(world_, loop(), connection_->close()); }

  void replace_once() {
    const bool undoes = before_ && world_.chance(0.4);
    if (!undoes) scope_ = user_.shape.is_partitioned && world_.chance(0.5) ? "a" : "";
    const std::optional<Rows> given = world_.chance(0.8) ? std::optional(next_rows(scope_)) : std::nullopt;
    model::PartitionSpec spec;
    if (!scope_.empty()) spec.entries = {{"p", scope_}};
    async::StopSource stop;
    const Result<bool> decided =
        under_faults(undoes ? user_.undo(&stop) : user_.overwrite(spec, given, &stop), stop);
    ASSERT_TRUE(decided.ok()) << decided.error().message;
    if (*decided) {
      Rows next = undoes ? *before_ : given.value_or(Rows());
      before_ = Rows();
      for (const Row& row : rows_)
        (scope_.empty() || std::get<0>(row) == scope_ ? *before_ : next).insert(row);
      rows_ = std::move(next);
    }
    // REP-3: it stays, even if the servers are still copying.
    const Rows later{{"a", ++later_keys_, generation_}};
    ask(user_.write(kRefilled, later)).value();
    rows_.insert(*later.begin());
    ASSERT_TRUE(site_.eventually([this] { return !table().refill.is_active(); }, 2min));
    ASSERT_EQ(ask(user_.read()).value(), rows_);
  }

  void switch_once() {
    const bool undoes = before_ && world_.chance(0.4);
    const Rows given = undoes ? *before_ : next_rows("");
    async::StopSource stop;
    const Result<bool> decided =
        under_faults(undoes ? user_.undo(&stop) : user_.replace_table(given, &stop), stop);
    ASSERT_TRUE(decided.ok()) << decided.error().message;
    if (*decided) before_ = std::exchange(rows_, given);
    const Rows later{{"a", ++later_keys_, generation_}};
    ask(user_.write(kRefilled, later)).value();
    rows_.insert(*later.begin());
    ASSERT_EQ(ask(user_.read()).value(), rows_);
  }

  // Only a fault may end the writer, and no row may be there twice.
  void rebuild_once(bool with_faults) {
    const model::TableInfo before = table();
    const auto buckets = static_cast<int32_t>(world_.random(1, 5));
    Rows doubtful;
    bool has_ended = false;
    std::optional<Result<int>> failures;
    async::TaskScope writing(loop());
    loop().post([&] {
      writing.spawn(
          keep_result(user_.shape.is_keyed
                          ? user_.keep_writing<client::UpsertWriter>(
                                &client::UpsertWriter::upsert, &later_keys_, &rows_, &doubtful, &has_ended)
                          : user_.keep_writing<client::AppendWriter>(
                                &client::AppendWriter::append, &later_keys_, &rows_, &doubtful, &has_ended),
                      failures));
    });
    model::ReplacementId id;
    ask(user_.begin_rebuild(before, buckets, &id)).value();
    async::StopSource stop;
    const Result<bool> done = with_faults ? under_faults(user_.finish_rebuild(before, id), stop)
                                          : ask(user_.finish_rebuild(before, id));
    world_.run_for(1s);
    has_ended = true;
    ASSERT_TRUE(world_.run_until([&] { return failures && writing.running() == 0; }, 1h));
    ASSERT_TRUE(done.ok() && *done) << (done.ok() ? "it does not end" : done.error().message);
    EXPECT_TRUE(failures->ok() && (with_faults || **failures == 0));
    EXPECT_EQ(table().bucket_count, buckets);
    const Rows found = ask(user_.read()).value();
    std::ranges::copy_if(doubtful, std::inserter(rows_, rows_.end()),
                         [&](const Row& row) { return found.contains(row); });
    ASSERT_EQ(found, rows_);
  }

  void expect_nothing_outlives_its_deadline() {
    ask(client::purge_replacements(*connection_, kRefilled, user_.in_time())).value();
    EXPECT_EQ(table().refill.held_since, std::nullopt);
    const auto has_no_successor = [this] {
      const auto names =
          site_.cluster.metadata().tree().find(model::node_paths::tables(kRefilled.database))->children;
      return std::ranges::none_of(
          names, [](const std::string& name) { return model::successor_number(name).has_value(); });
    };
    EXPECT_TRUE(site_.eventually(has_no_successor, 1min));
  }

 private:
  async::EventLoop& loop() { return runtime_->loop(0); }
  template <class T>
  T ask(Task<T> task) {
    return run(world_, loop(), std::move(task));
  }
  model::TableInfo table() {
    return ask(client::Admin(*connection_).table(kRefilled, user_.in_time())).value();
  }

  // Some keys survive, some of them with the same row.
  Rows next_rows(const std::string& scope) {
    ++generation_;
    Rows rows;
    for (int32_t key = 0; key < 30; ++key) {
      const std::string partition =
          !scope.empty() ? scope : std::string(1, static_cast<char>('a' + ((key + generation_ / 2) % 4 % 3)));
      if (world_.chance(0.7)) rows.emplace(partition, key, key % 7 == 0 ? 0 : generation_);
    }
    return rows;
  }

  void cause_fault(async::StopSource& stop) {
    SimCluster& cluster = site_.cluster;
    SimServer& leading =
        cluster.leading_coordinator() == "standby" ? cluster.standby() : cluster.coordinator();
    SimServer& victim =
        world_.chance(0.5) ? leading : cluster.tablet_server(static_cast<int32_t>(world_.random(0, 2)));
    switch (world_.random(0, 3)) {
      case 0:
        if (table_is_rebuilt()) site_.children.kill_newest_worker();
        loop().post([&stop] { stop.request_stop(); });
        world_.run_for(1ms);
        break;
      case 1:
        victim.pause();
        world_.run_for(std::chrono::milliseconds(world_.random(100, 8'000)));
        victim.resume();
        break;
      default:
        victim.crash(world_.chance(0.5) ? async::Crash::kProcess : async::Crash::kPowerLoss);
        world_.run_for(std::chrono::milliseconds(world_.random(0, 1'500)));
        // The metadata store ends the session of a machine without power only after a while.
        ASSERT_TRUE(site_.eventually([&] { return victim.start().ok(); }, 2min));
        ASSERT_TRUE(site_.eventually([this] { return ask_health().empty(); }, 2min)) << ask_health();
    }
  }

  bool table_is_rebuilt() { return site_.children.newest_worker() != nullptr; }

  std::string ask_health() {
    const Result<std::string> issues = run(world_, site_.admin.loop(), site_.admin.health());
    return !issues.ok() ? issues.error().message : issues->contains("_buckets") ? *issues : "";
  }

  Result<bool> under_faults(Task<Result<bool>> statement, async::StopSource& stop) {
    std::optional<Result<bool>> outcome;
    async::TaskScope scope(loop());
    loop().post([&] { scope.spawn(keep_result(std::move(statement), outcome)); });
    const model::TableInfo before = table();
    const auto is_decided = [&] {
      const auto* node = site_.cluster.metadata().tree().find(model::node_paths::table(kRefilled));
      const auto now = model::TableRegistration::parse_json(as_text(node->node.data));
      return !now.ok() || now->table_id != before.table_id || now->refill.count != before.refill.count ||
             now->refill.seal != 0;
    };
    // Most faults hit the short time after the decision.
    if (world_.chance(0.7)) {
      world_.run_until([&] { return outcome || is_decided(); }, 1h);
    }
    for (uint64_t faults = world_.random(0, 2); faults > 0; --faults) {
      const uint64_t longest = world_.chance(0.3) ? 1 : table_is_rebuilt() ? 1'000'000 : 30'000;
      world_.run_for(std::chrono::microseconds(world_.random(0, longest)));
      cause_fault(stop);
    }
    EXPECT_TRUE(world_.run_until([&] { return outcome && scope.running() == 0; }, 1h));
    return outcome.value();
  }

  Site site_;
  async::SimWorld& world_;
  std::unique_ptr<async::SimRuntime> runtime_;
  std::unique_ptr<client::Connection> connection_;
  const Statements user_;
  Rows rows_;
  std::optional<Rows> before_;  // in the scope of the last replacement
  std::string scope_;
  int64_t generation_ = 0;
  int32_t later_keys_ = 1000;
};

TEST(Refill, LeavesExactlyTheOldRowsOrTheNewOnesThroughCrashesAndPauses) {
  for (const uint64_t seed : seeds(8, 400)) {
    SCOPED_TRACE(run_again(seed));
    RefillRun refills(seed);
    for (int round = 0; round < 5 && !::testing::Test::HasFailure(); ++round) refills.replace_once();
    if (::testing::Test::HasFailure()) break;
    refills.expect_nothing_outlives_its_deadline();
  }
}

TEST(Switch, LeavesExactlyTheOldTableOrTheNewOneThroughCrashesAndPauses) {
  for (const uint64_t seed : seeds(8, 400)) {
    SCOPED_TRACE(run_again(seed));
    RefillRun switches(seed);
    for (int round = 0; round < 5 && !::testing::Test::HasFailure(); ++round) switches.switch_once();
    if (::testing::Test::HasFailure()) break;
    switches.expect_nothing_outlives_its_deadline();
  }
}

TEST(Rebuild, KeepsEachAcknowledgedRowOnceThroughCrashesAndPauses) {
  for (const uint64_t seed : seeds(4, 200)) {
    SCOPED_TRACE(run_again(seed));
    RefillRun rebuilds(seed);
    for (int round = 0; round < 4 && !::testing::Test::HasFailure(); ++round)
      rebuilds.rebuild_once(round > 0);
    if (::testing::Test::HasFailure()) break;
    rebuilds.expect_nothing_outlives_its_deadline();
  }
}

}  // namespace
}  // namespace strom::sim::refill
