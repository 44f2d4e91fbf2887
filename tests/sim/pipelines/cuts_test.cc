// Compares each cut that a reader gets with the source's history (ANS-2), while the worker, the coordinator
// and the tablet server fail.
#include <gtest/gtest.h>

#include "client/ingest.h"
#include "ingest/database/driver.h"
#include "ingest/database/state.h"
#include "ingest/database/table_plan.h"
#include "tests/sim/pipelines/model_source.h"
#include "tests/sim/pipelines/pipeline_world.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

class CutScenario {
 public:
  explicit CutScenario(uint64_t seed)
      : world_(seed),
        database_{world_,
                  world_.chance(0.5) ? ModelDatabase::Dialect::kPostgres : ModelDatabase::Dialect::kMySql},
        pipes_(world_, {[this](ingest::Worker& worker) { return check(worker); },
                        [this](ingest::Worker& worker) { return drive(worker); }}) {}

  // Returns the first broken promise, or an empty string.
  std::string run() {
    for (const char* name : {"accounts", "branches", "history"})
      database_.create(name, name == std::string("history"));
    transact();
    create_pipeline();
    for (uint64_t steps = world_.random(40, 160); steps > 0; --steps) {
      const uint64_t kind = world_.random(0, 99);
      if (kind < 60) transact();
      if (kind >= 60 && kind < 64) pipes_.break_something();
      if (kind == 64) ++database_.restarts;
      if (kind == 65) reload();
      if (kind > 65) read_cut(world_.chance(0.5) ? Use::kStatement : Use::kTiering);
      pipes_.wait(Millis(world_.random(0, world_.chance(0.1) ? 2000 : 60)));
    }
    pipes_.heal();
    pipes_.expect(pipes_.sync().ok(), "the pipeline has not synced");
    compare_cuts();
    return pipes_.violation();
  }

  int64_t compared() const { return compared_; }

 private:
  using Use = model::CutQuestion::Use;
  using Values = std::map<int64_t, int64_t>;  // `v` by `id`
  using State = std::map<std::string, Values>;
  using Answers = std::map<std::string, model::CutAnswer>;  // They are of one cut.

  ModelSource source_of(ingest::Worker& worker) {
    return {database_, static_cast<async::SimRuntime&>(worker.connection().runtime()), observer_};
  }

  async::Task<Result<model::IngestJobResult>> check(ingest::Worker& worker) {
    auto excluded = ingest::database::load_excluded(worker.pipeline(), worker.checkpoint()).value();
    ModelSource source = source_of(worker);
    auto checked = STROM_CO_TRY(ingest::database::check_source(source, worker.pipeline(), worker.checkpoint(),
                                                               {}, excluded.columns()));
    co_return co_await ingest::database::plan_tables(worker, std::move(checked));
  }

  async::Task<Status> drive(ingest::Worker& worker) {
    auto excluded = ingest::database::load_excluded(worker.pipeline(), worker.checkpoint()).value();
    ModelSource source = source_of(worker);
    co_return co_await ingest::database::run_tables(worker, source, excluded);
  }

  void create_pipeline() {
    model::Pipeline pipeline{
        .name = kPipeline,
        .from = database_.is_postgres() ? "postgres://app@source/shop" : "mysql://app@source/shop",
        .database = "mirror"};
    pipeline.buckets = static_cast<int32_t>(world_.random(1, 3));
    pipeline.settings.set("append-only", "history");
    pipes_.change({.pipeline = std::move(pipeline)}).value();
    if (world_.chance(0.7)) pipes_.sync().value();
  }

  // One transaction changes all other tables. Some are longer than what the worker reads at once.
  void transact(std::string_view skipped = {}) {
    using Kind = ingest::SourceEvent::Kind;
    ModelDatabase::Transaction joined;
    State& state = history_.empty() ? history_[0] : (history_[database_.end] = history_.rbegin()->second);
    for (auto& [name, table] : database_.tables) {
      if (name == skipped) continue;
      std::vector<ingest::SourceEvent> events;
      for (uint64_t changes = world_.random(1, world_.chance(0.1) ? 30 : 3); changes > 0; --changes) {
        const int64_t value = next_value_++;
        const int64_t key =
            table.definition->append_only ? value : static_cast<int64_t>(world_.random(0, 19));
        const bool deletes = key > 9 && state[name].contains(key) && world_.chance(0.4);
        events.push_back(
            {.kind = deletes ? Kind::kDelete : Kind::kUpsert, .row = {format::RowValue{{key, value}}}});
        state[name][key] = value;
        if (deletes) state[name].erase(key);
      }
      database_.write(table, std::move(events), true);
      joined.commit = database_.log.back().commit;
      std::ranges::move(database_.log.back().events, std::back_inserter(joined.events));
      database_.log.pop_back();
    }
    database_.log.push_back(std::move(joined));
  }

  // A table is truncated and soon gets the same rows again. The stream lags, so the repair may find nothing
  // to change.
  void reload() {
    ModelTable& table = database_.tables.at("branches");
    const State full = history_.rbegin()->second;
    std::vector<ingest::SourceEvent> events;
    for (const auto& [key, row] : table.rows)
      events.push_back({.kind = ingest::SourceEvent::Kind::kUpsert, .row = {row}});
    (history_[database_.end] = full)["branches"].clear();
    table.rows.clear();
    database_.log_doubt(table, {ingest::Doubt::Kind::kTruncated, "the source table was truncated"});
    database_.streamed_end = database_.end;
    transact("branches");
    pipes_.wait(Millis(world_.random(0, 1500)));
    database_.streamed_end = database_.end;
    State state = history_.rbegin()->second;
    state["branches"] = full.at("branches");
    history_[database_.end] = std::move(state);
    database_.write(table, std::move(events), true);
    pipes_.wait(Millis(world_.random(0, 1500)));
    read_cut(Use::kStatement);
    database_.streamed_end = UINT64_MAX;
  }

  // A statement names its first table's cut for the others. Tiering gets each table's commit.
  void read_cut(Use use) {
    model::CutQuestion question{.use = use};
    Answers answers;
    for (const auto& [name, table] : database_.tables) {
      question.table = {"mirror", name};
      const async::Deadline deadline =
          async::Deadline::after(pipes_.connection().loop(), std::chrono::seconds(3));
      client::Admin admin(pipes_.connection());
      const auto info = pipes_.run(admin.table(question.table, deadline));
      if (!info.ok()) continue;
      question.table_id = info->table_id;
      const auto answer = pipes_.run(client::pipeline_cut(pipes_.connection(), question, deadline));
      if (!answer.ok() || answer->state != model::CutAnswer::State::kMember) continue;
      table_ids_[name].push_back(info->table_id);
      if (use == Use::kTiering) cuts_.push_back({{name, *answer}});
      if (use == Use::kStatement) answers[name] = *answer;
      if (use == Use::kStatement) question.named[answer->pipeline_id] = answer->number;
      if (world_.chance(0.3)) transact();
      pipes_.wait(Millis(world_.random(0, 80)));
    }
    if (!answers.empty()) cuts_.push_back(std::move(answers));
  }

  static Values values_at(const std::vector<NamedChange>& log, const model::TableCut& cut) {
    Values values;
    for (const auto& [type, row, bucket, offset] : log) {
      if (offset >= cut.buckets.at(static_cast<size_t>(bucket)).end.value) continue;
      const int64_t key = row.at("id").get<int64_t>();
      values[key] = row.at("v").get<int64_t>();
      if (type == format::ChangeType::kDelete || type == format::ChangeType::kUpdateBefore) values.erase(key);
    }
    return values;
  }

  void compare_cuts() {
    read_cut(Use::kStatement);
    const Answers last = cuts_.empty() ? Answers() : cuts_.back();
    pipes_.expect(last.size() == database_.tables.size(), "a table has no cut after a sync");
    std::map<std::string, std::vector<NamedChange>> logs;
    for (const auto& [name, answer] : last) logs[name] = pipes_.log({"mirror", name});
    for (const Answers& answers : last.size() == database_.tables.size() ? cuts_ : std::vector<Answers>()) {
      State found;
      for (const auto& [name, answer] : answers) {
        // A reader gives up a cut whose log has lost records since, or whose table was recreated.
        if (table_ids_[name].front() == table_ids_[name].back() &&
            std::ranges::equal(answer.table.buckets, last.at(name).table.buckets, {},
                               &model::BucketCut::loss_epoch, &model::BucketCut::loss_epoch))
          found[name] = values_at(logs[name], answer.table);
      }
      const auto matches = [&found](const auto& entry) {
        return std::ranges::all_of(
            found, [&](const auto& table) { return entry.second.at(table.first) == table.second; });
      };
      const model::CutAnswer& first = answers.begin()->second;
      const bool is_right = first.commit.empty()
                                ? std::ranges::any_of(history_, matches)
                                : matches(*std::prev(history_.lower_bound(
                                      std::stoull(first.commit) % ModelDatabase::kPositionsPerServer)));
      pipes_.expect(is_right,
                    fmt::format("cut {} at '{}' is not the source's state", first.number, first.commit));
      compared_ += std::ssize(found);
    }
  }

  async::SimWorld world_;
  ModelDatabase database_;
  const ModelSource::Observer observer_{[](const ingest::SourceTable&) {}, [](ingest::LogPosition) {}};
  std::map<ingest::LogPosition, State> history_;  // after each transaction, by the position before it
  std::map<std::string, std::vector<model::TableId>> table_ids_;
  std::vector<Answers> cuts_;
  int64_t next_value_ = 100;
  int64_t compared_ = 0;
  PipelineWorld pipes_;
};

TEST(PipelineCutSimulation, ManySeeds) {
  int64_t compared = 0;
  for (const uint64_t seed : seeds(30, 5000)) {
    CutScenario scenario(seed);
    ASSERT_EQ(scenario.run(), "") << run_again(seed);
    compared += scenario.compared();
  }
  EXPECT_TRUE(compared > 500 || !many_seeds()) << compared;
}

}  // namespace
}  // namespace strom::sim
