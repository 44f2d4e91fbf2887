// Runs the real driver of database mirrors against a model source, while the source, the worker and the
// cluster fail. After each round of faults, a table equals its source or has stopped for a documented reason,
// and the remedy that its error names makes it equal.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ingest/database/driver.h"
#include "ingest/database/state.h"
#include "ingest/database/table_plan.h"
#include "tests/sim/pipelines/database_workload.h"
#include "tests/sim/pipelines/model_source.h"
#include "tests/sim/pipelines/pipeline_world.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using async::Task;
using ingest::database::Phase;
using model::PipelineAction;
using namespace std::chrono_literals;

enum class PlantedFault : uint8_t { kNone, kNoAwaitVisible, kNoDeletionLimit };

class DatabaseScenario {
 public:
  explicit DatabaseScenario(uint64_t seed, PlantedFault planted = PlantedFault::kNone)
      : planted_(planted),
        world_(seed),
        database_{world_,
                  world_.chance(0.5) ? ModelDatabase::Dialect::kPostgres : ModelDatabase::Dialect::kMySql},
        observer_{[this](const ingest::SourceTable& table) { check_start_is_stored(table); },
                  [this](ingest::LogPosition position) { check_log_is_unneeded(position); },
                  planted == PlantedFault::kNoAwaitVisible},
        workload_(database_),
        pipes_(world_, {[this](ingest::Worker& worker) { return check(worker); },
                        [this](ingest::Worker& worker) { return drive(worker); }}) {}

  // Returns the first broken promise, or an empty string.
  std::string run() {
    create_pipeline();
    for (int round = 0; round < 3 && pipes_.violation().empty(); ++round) {
      if (round > 0 && world_.chance(0.15))
        workload_.wipe(planted_ == PlantedFault::kNoDeletionLimit ? ingest::Doubt::Kind::kCascade
                                                                  : ingest::Doubt::Kind::kUnlogged);
      for (uint64_t steps = world_.random(20, 80); steps > 0; --steps) step();
      end_round();
    }
    return pipes_.violation();
  }

  // Returns how many of the source's tables the pipeline does not own after an outage that began with it.
  int64_t unclaimed_after_first_outage() {
    create_pipeline();
    database_.is_down = true;
    pipes_.wait(10s);
    database_.is_down = false;
    return std::ssize(database_.tables) - std::ssize(pipes_.checkpoint().tables);
  }

  // The first worker is cut off before it can create the slot, or before it can renew an invalid one.
  // Returns how many slots were created since, or nothing for a source without slots.
  std::optional<int64_t> slots_beside_an_isolated_worker(bool renews) {
    if (!database_.is_postgres()) return std::nullopt;
    create_pipeline();
    if (renews && (is_strict_ || !pipes_.sync().ok())) return std::nullopt;
    database_.is_down = true;
    if (renews) database_.lose_log();
    pipes_.wait(1s);
    pipes_.isolate_worker();
    const int64_t before = database_.slot;
    workload_.settle();
    pipes_.wait(30s);
    return database_.slot - before;
  }

  // The worker dies between the drop and the creation of a log table. Returns the property that a user had
  // given the old table, or nothing for a source whose truncation recreates no table.
  std::optional<std::string> property_after_half_a_recreation(bool resyncs) {
    if (!truncate_log_with({"team", "sales"})) return std::nullopt;
    EXPECT_TRUE(world_.run_until([&] { return !pipes_.has_table(log_table_); }, 10min));
    pipes_.children().kill_newest_worker();
    if (resyncs) pipes_.order(PipelineAction::kResync, {log_table_.table}).value();
    expect_equal_tables();
    client::Admin admin(pipes_.connection());
    const model::TableInfo table = pipes_.run(admin.table(log_table_, pipes_.until())).value();
    return table.custom_properties.contains("team") ? *table.custom_properties.find("team") : "";
  }

  // A TTL makes the recreated log table unusable, and its error advises a drop.
  void follow_the_remedy_for_an_inherited_ttl() {
    if (!truncate_log_with({"table.log.ttl", "30d"})) return;
    const Status stopped = pipes_.sync();
    ASSERT_FALSE(stopped.ok());
    client::Admin admin(pipes_.connection());
    pipes_.run(admin.drop_table(log_table_, client::IfMissing::kFail, pipes_.until())).value();
    pipes_.order(PipelineAction::kResume).value();
    expect_equal_tables();
  }

  async::Instant now() const { return world_.now(); }
  int64_t stopped_tables() const { return stopped_tables_; }
  int64_t repaired_rows() { return pipes_.status().total(&model::IngestTableReport::repaired_rows); }

 private:
  Task<Result<model::IngestJobResult>> check(ingest::Worker& worker) {
    auto excluded = ingest::database::load_excluded(worker.pipeline(), worker.checkpoint()).value();
    ModelSource source(database_, static_cast<async::SimRuntime&>(worker.connection().runtime()), observer_);
    auto checked = STROM_CO_TRY(ingest::database::check_source(source, worker.pipeline(), worker.checkpoint(),
                                                               {}, excluded.columns()));
    co_return co_await ingest::database::plan_tables(worker, std::move(checked));
  }

  Task<Status> drive(ingest::Worker& worker) {
    auto excluded = ingest::database::load_excluded(worker.pipeline(), worker.checkpoint()).value();
    ModelSource source(database_, static_cast<async::SimRuntime&>(worker.connection().runtime()), observer_);
    co_return co_await ingest::database::run_tables(worker, source, excluded);
  }

  void create_pipeline() {
    model::Pipeline pipeline{
        .name = kPipeline,
        .from = database_.is_postgres() ? "postgres://app@source/shop" : "mysql://app@source/shop",
        .database = "mirror"};
    if (database_.tables.contains(DatabaseWorkload::kAppendOnlyTable))
      pipeline.settings.set("append-only", DatabaseWorkload::kAppendOnlyTable);
    is_strict_ = world_.chance(0.15);
    if (is_strict_ && world_.chance(0.5)) {
      pipeline.settings.set("repair", "manual");
    } else if (is_strict_) {
      pipeline.settings.set("on-truncate", "stop");
    }
    if (world_.chance(0.7)) pipeline.settings.set("repair-load", "1");
    verifies_itself_ = world_.chance(0.2);
    if (verifies_itself_) pipeline.settings.set("verify-every", "3s");
    const auto created = pipes_.change({.pipeline = std::move(pipeline)});
    STROM_CHECK(created.ok(), "{}; seed {}", created.error().message, world_.seed());
  }

  bool truncate_log_with(client::PropertyChange property) {
    if (!database_.tables.contains(log_table_.table)) return false;
    create_pipeline();
    if (is_strict_) return false;
    workload_.settle();
    EXPECT_TRUE(pipes_.sync().ok());
    client::Admin admin(pipes_.connection());
    pipes_.run(admin.alter_table(log_table_, {std::move(property)}, pipes_.until())).value();
    workload_.truncate(database_.tables.at(log_table_.table));
    workload_.settle();
    return true;
  }

  void expect_equal_tables() {
    EXPECT_TRUE(pipes_.sync().ok());
    check_tables();
    EXPECT_EQ(pipes_.violation(), "");
  }

  void step() {
    const uint64_t kind = world_.random(0, 99);
    if (kind < 80) {
      workload_.write_rows();
    } else if (kind < 90) {
      workload_.change_table();
    } else if (kind < 92) {
      workload_.disturb_server();
    } else if (kind < 98) {
      pipes_.break_something();
    } else if (!workload_.past("orders").wiped) {
      pipes_.heal();
      const std::array actions = {PipelineAction::kResume, PipelineAction::kResync, PipelineAction::kVerify};
      const PipelineAction action = actions[world_.random(0, 2)];
      (void)pipes_.order(action, action == PipelineAction::kResync && world_.chance(0.5)
                                     ? std::vector<std::string>{"orders"}
                                     : std::vector<std::string>());
    }
    if (database_.is_down && world_.chance(0.1)) database_.is_down = false;
    pipes_.wait(Millis(world_.random(0, world_.chance(0.1) ? 2000 : 200)));
  }

  void end_round() {
    workload_.settle();
    pipes_.heal();
    if (world_.chance(0.3) && pipes_.sync({.targets = {"orders"}}).ok())
      check_rows("orders", database_.tables.at("orders"));
    Status synced = pipes_.sync();
    check_tables();
    if (workload_.past("orders").wiped) {
      pipes_.expect(!synced.ok() && pipes_.rows({"mirror", "orders"}).size() >= 5,
                    "absent keys alone have emptied a target");
      workload_.refill();
    }
    // A table may be stopped for two reasons, each with its remedy.
    for (int remedy = 0; remedy < 2 && !synced.ok() && pipes_.violation().empty(); ++remedy) {
      pipes_.expect(synced.code() == ErrorCode::kInvalidConfig, synced.error().message);
      apply_remedies();
      synced = pipes_.sync();
      check_tables();
    }
    pipes_.expect(synced.ok(), synced.ok() ? "" : "the remedy has failed: " + synced.error().message);
    if (pipes_.violation().empty() && world_.chance(0.3)) check_verification();
    if (pipes_.violation().empty() && !verifies_itself_ && world_.chance(0.3)) check_busy_verification();
  }

  void apply_remedies() {
    std::vector<std::string> tables;
    bool resyncs_all = false;
    for (const model::IngestTableReport& table : pipes_.status().report.tables) {
      if (table.error.contains(fmt::format("resync {} {}`", kPipeline, table.table)))
        tables.push_back(table.table);
      resyncs_all = resyncs_all || table.error.contains(fmt::format("resync {}`", kPipeline));
    }
    if (resyncs_all) tables.clear();
    const bool resyncs = resyncs_all || !tables.empty();
    pipes_.order(resyncs ? PipelineAction::kResync : PipelineAction::kResume, std::move(tables)).value();
  }

  // A target lacks them if its source table was dropped early in the copy.
  bool has_anchors(const std::string& name) {
    return std::ranges::any_of(pipes_.rows({"mirror", name}), [](const NamedRow& row) {
      return row.at("id").get<int64_t>() >= DatabaseWorkload::kFirstAnchor;
    });
  }

  bool may_stop(const model::IngestTableReport& table) {
    const DatabaseWorkload::Past& past = workload_.past(table.table);
    if (is_strict_) return table.error.contains("`strom ingest ");
    if (table.error.contains("the source lacks") || table.error.contains("The log table lacks"))
      return past.wiped || past.lost_anchors || (past.dropped && !has_anchors(table.table));
    // A resync removes a dropped table from the pipeline, and leaves its target.
    if (table.error.contains("already exists and has rows")) return past.dropped;
    if (table.error.contains("lost its log twice")) return workload_.lost_logs() > 1;
    return table.error.contains("has lost all its tables") && workload_.replaced_tables() > 0;
  }

  void check_tables() {
    const model::PipelineReport report = pipes_.status().report;
    for (const model::IngestTableReport& table : report.tables) {
      if (table.state != model::IngestTableState::kStopped) continue;
      ++stopped_tables_;
      pipes_.expect(may_stop(table), fmt::format("{} has stopped: {}", table.table, table.error));
    }
    for (const auto& [name, source] : database_.tables) {
      const auto table = std::ranges::find(report.tables, name, &model::IngestTableReport::table);
      pipes_.expect(table != report.tables.end(), name + " is not in the status");
      if (!pipes_.violation().empty()) return;
      if (table->state != model::IngestTableState::kStopped) check_rows(name, source);
      if (!source.definition->append_only && pipes_.has_table({"mirror", name})) check_changelog(name);
    }
  }

  void check_rows(const std::string& name, const ModelTable& source) {
    std::multiset<std::string> found;
    for (const NamedRow& row : pipes_.rows({"mirror", name})) found.insert(to_string(row));
    for (const auto& [key, row] : source.rows) {
      NamedRow expected;
      for (size_t i = 0; i < row.fields.size(); ++i) {
        const format::Value& value = row.fields[i];
        if (value.is_null()) continue;
        expected[source.definition->columns[i].name] =
            value.is<int32_t>() ? int64_t{value.get<int32_t>()} : value;
      }
      const size_t copies = found.erase(to_string(expected));
      pipes_.expect(copies == 1, fmt::format("{} has {} copies of {}", name, copies, to_string(expected)));
    }
    // A log table keeps the rows of a truncation that the pipeline could not see.
    if (found.empty() || (source.definition->append_only && workload_.past(name).lost_anchors)) return;
    pipes_.expect(false, fmt::format("{} has the extra row {}", name, *found.begin()));
  }

  void check_changelog(const std::string& name) {
    const DatabaseWorkload::Past& past = workload_.past(name);
    for (const auto& [type, row, bucket, offset] : pipes_.log({"mirror", name})) {
      const int64_t key = row.at("id").get<int64_t>();
      if (type == format::ChangeType::kDelete) {
        pipes_.expect(key < DatabaseWorkload::kFirstAnchor || past.lost_anchors || past.wiped,
                      fmt::format("key {} of {} was deleted, although it stayed in the source", key, name));
      } else {
        pipes_.expect(row.contains("v") && past.versions.contains({key, row.at("v").get<int64_t>()}),
                      fmt::format("{} had the row {}, which the source never had", name, to_string(row)));
      }
    }
  }

  void check_verification() {
    const int64_t request = pipes_.order(PipelineAction::kVerify).value().verify_request;
    for (const auto& [name, source] : database_.tables) {
      std::optional<model::PassFindings> found;
      for (int second = 0; second < 600 && !(found && found->request >= request); ++second) {
        pipes_.wait(1s);
        const model::PipelineReport report = pipes_.status().report;
        found = std::ranges::find(report.tables, name, &model::IngestTableReport::table)->last_verify;
      }
      pipes_.expect(
          found && found->request >= request && found->equal() && found->compared == std::ssize(source.rows),
          fmt::format("the verification of {} says: {}", name, found ? to_string(*found) : "nothing"));
    }
  }

  // While other keys change, one row differs in a way that no log shows, or none does.
  void check_busy_verification() {
    constexpr int64_t kQuietKey = 500;
    ModelTable& table = database_.tables.at("orders");
    const bool is_mirrored = world_.chance(0.5);
    const format::RowValue row = workload_.new_row(table, kQuietKey);
    if (is_mirrored)
      database_.write(table, {{.kind = ingest::SourceEvent::Kind::kUpsert, .row = {row}}}, true);
    pipes_.expect(pipes_.sync().ok(), "a healthy pipeline has not synced");
    const bool is_in_source = world_.chance(0.6);
    table.rows.erase(kQuietKey);
    if (is_in_source) table.rows[kQuietKey] = workload_.new_row(table, kQuietKey);

    const int64_t request = pipes_.order(PipelineAction::kVerify, {"orders"}).value().verify_request;
    std::optional<model::PassFindings> found;
    for (int turn = 0; turn < 6000 && !(found && found->request >= request); ++turn) {
      if (turn < 40) workload_.write_rows();
      pipes_.wait(Millis(world_.random(0, turn < 40 ? 40 : 200)));
      workload_.settle();
      const model::PipelineReport report = pipes_.status().report;
      found = std::ranges::find(report.tables, "orders", &model::IngestTableReport::table)->last_verify;
    }
    pipes_.expect(found && found->request >= request && found->missing == (is_in_source && !is_mirrored) &&
                      found->different == (is_in_source && is_mirrored) &&
                      found->extra == (!is_in_source && is_mirrored),
                  fmt::format("a busy verification says: {}", found ? to_string(*found) : "nothing"));
    table.rows[kQuietKey] = row;
    database_.write(table, {{.kind = ingest::SourceEvent::Kind::kDelete, .row = {row}}}, true);
  }

  const ingest::database::State& stored_state() {
    const model::PipelineCheckpoint& checkpoint = pipes_.checkpoint();
    if (std::exchange(stored_version_, checkpoint.version) != checkpoint.version)
      stored_ = ingest::database::State::parse_json(checkpoint.state).value();
    return stored_;
  }

  void check_start_is_stored(const ingest::SourceTable& table) {
    for (const ingest::database::TableState& state : stored_state().tables) {
      if (state.count.value > 0) started_.insert(state.name);
    }
    pipes_.expect(started_.contains(table.name), table.name.table + " was read before its start was stored");
  }

  void check_log_is_unneeded(ingest::LogPosition confirmed) {
    for (const ingest::database::TableState& state : stored_state().tables) {
      pipes_.expect(!state.needs_log() || state.position >= confirmed,
                    fmt::format("the source has released log that the checkpoint of {} needs", state.target));
    }
  }

  const model::TablePath log_table_{"mirror", DatabaseWorkload::kAppendOnlyTable};
  const PlantedFault planted_;
  async::SimWorld world_;
  ModelDatabase database_;
  const ModelSource::Observer observer_;
  DatabaseWorkload workload_;
  bool is_strict_ = false;  // The pipeline's settings stop a table where the defaults would repair it.
  bool verifies_itself_ = false;
  int64_t stopped_tables_ = 0;
  int64_t stored_version_ = -1;
  ingest::database::State stored_;
  std::set<ingest::SourceName> started_;
  PipelineWorld pipes_;
};

TEST(DatabaseMirrorSimulation, ManySeeds) {
  int64_t stopped_tables = 0;
  int64_t repaired_rows = 0;
  for (const uint64_t seed : seeds(60, 20'000)) {
    DatabaseScenario scenario(seed);
    ASSERT_EQ(scenario.run(), "") << run_again(seed);
    stopped_tables += scenario.stopped_tables();
    repaired_rows += scenario.repaired_rows();
  }
  if (!many_seeds()) return;
  EXPECT_GT(stopped_tables, 5);
  EXPECT_GT(repaired_rows, 100);
}

TEST(DatabaseMirrorSimulation, OneSeedGivesOneRun) {
  const auto end_of_run = [] {
    DatabaseScenario scenario(7);
    scenario.run();
    return scenario.now().ns;
  };
  EXPECT_EQ(end_of_run(), end_of_run());
}

TEST(DatabaseMirrorSimulation, ANewPipelineKeepsItsTargetsWhileTheSourceIsDown) {
  for (const uint64_t seed : seeds(5, 100))
    ASSERT_EQ(DatabaseScenario(seed).unclaimed_after_first_outage(), 0) << run_again(seed);
}

TEST(DatabaseMirrorSimulation, OnlyTheCurrentWorkerCreatesASlot) {
  for (const uint64_t seed : seeds(12, 200)) {
    for (const bool renews : {false, true})
      ASSERT_EQ(DatabaseScenario(seed).slots_beside_an_isolated_worker(renews).value_or(1), 1)
          << run_again(seed);
  }
}

TEST(DatabaseMirrorSimulation, ARecreatedLogTableKeepsItsPropertiesIfTheWorkerDies) {
  int64_t recreations = 0;
  for (const uint64_t seed : seeds(12, 200)) {
    for (const bool resyncs : {false, true}) {
      const auto property = DatabaseScenario(seed).property_after_half_a_recreation(resyncs);
      ASSERT_EQ(property.value_or("sales"), "sales") << run_again(seed);
      recreations += property ? 1 : 0;
    }
  }
  EXPECT_TRUE(recreations > 0 || !many_seeds());
}

TEST(DatabaseMirrorSimulation, DroppingARecreatedLogTableDiscardsItsProperties) {
  for (const uint64_t seed : seeds(12, 200)) {
    SCOPED_TRACE(run_again(seed));
    DatabaseScenario(seed).follow_the_remedy_for_an_inherited_ttl();
  }
}

std::string first_violation(PlantedFault planted) {
  for (uint64_t seed = 1; seed <= 2000; ++seed) {
    if (std::string violation = DatabaseScenario(seed, planted).run(); !violation.empty()) return violation;
  }
  return "";
}

TEST(DatabaseMirrorSimulation, FindsARepairThatDoesNotAwaitVisibleCommits) {
  EXPECT_THAT(first_violation(PlantedFault::kNoAwaitVisible),
              ::testing::AnyOf(::testing::HasSubstr("copies of"), ::testing::HasSubstr("extra row")));
}

TEST(DatabaseMirrorSimulation, FindsAPassWithoutTheDeletionLimit) {
  EXPECT_EQ(first_violation(PlantedFault::kNoDeletionLimit), "absent keys alone have emptied a target");
}

}  // namespace
}  // namespace strom::sim
