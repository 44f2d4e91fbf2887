#include "ingest/table_mirror/driver.h"

#include <set>

#include "base/contains.h"
#include "ingest/table_mirror/feed.h"
#include "ingest/table_mirror/plan.h"
#include "ingest/table_mirror/rocks_snapshot.h"

namespace strom::ingest::table_mirror {

using async::Task;

namespace {

constexpr std::chrono::seconds kTablesListingInterval{2};
constexpr std::chrono::minutes kIgnoredTablesLifetime{10};

// Runs a feed for each table.
class TableMirror final : public Supervisor {
 public:
  TableMirror(SourceCluster& source, TableStates stored)
      : Supervisor(source.worker(), "table"),
        source_(source),
        checkpoints_(*this, std::move(stored)),
        context_{*this, source, checkpoints_} {}

 private:
  Pace pace() const override {
    const Millis interval = worker_.options().get(option::kIngestCheckpointInterval);
    return {std::min<Millis>(kTablesListingInterval, interval), Millis(50), interval};
  }

  Task<Result<Listing>> list(int64_t /*sync*/) override {
    STROM_CO_TRY(co_await source_.connect());
    const std::vector<model::TablePath> paths = STROM_CO_TRY(co_await source_.tables());
    if (worker_.loop().now() >= ignored_until_) {
      ignored_.clear();
      ignored_until_ = worker_.loop().now() + kIgnoredTablesLifetime;
    }
    std::vector<model::PipelineTable> taken = listed_tables();
    std::vector<model::IngestTableReport> refused;
    TableStates added;
    for (const model::TablePath& path : paths) {
      const std::string name = path.to_string();
      if (checkpoints_.states().contains(name) || ignored_.contains(name)) continue;
      const std::optional<model::TableInfo> table = STROM_CO_TRY(co_await source_.find(path));
      if (!table) continue;
      if (STROM_CO_TRY(co_await is_ignored(source_, *table, taken))) {
        ignored_.insert(name);
        continue;
      }
      // If the plan cannot be made now, the feed shows why, and the other tables go on.
      const Result<TablePlan> plan = co_await plan_table(source_, *table, taken);
      const std::string target = target_path_of(worker_.pipeline(), path).to_string();
      const bool promoted = worker_.mirror_orders()->promoted.contains(target) &&
                            strom::contains(worker_.checkpoint().tables, model::PipelineTable{name, target});
      if (plan.ok() && !plan->refusal().empty() && !promoted) {
        refused.push_back(refusal({name, target}, plan->refusal()));
        continue;
      }
      if (std::ranges::count(taken, target, &model::PipelineTable::table) > 0) continue;
      taken.push_back({name, target});
      added[name] = {.target = target, .resync = worker_.pipeline().resync_revision(target)};
    }
    for (const auto& [name, state] : added) checkpoints_.put(name, state);
    co_return Listing{!added.empty(), std::move(refused)};
  }

  // The next run reads the password and the certificates again.
  bool needs_restart(const Error& error) const override { return error.code == ErrorCode::kAuthenticate; }

  std::vector<model::PipelineTable> listed_tables() const {
    std::vector<model::PipelineTable> tables;
    for (const auto& [source, state] : checkpoints_.states()) tables.push_back({source, state.target});
    return tables;
  }

  model::PipelineCheckpoint checkpoint() override {
    return {.tables = listed_tables(), .state = states_to_json(checkpoints_.states())};
  }

  void forget(const std::string& source) override { checkpoints_.forget(source); }

  std::unique_ptr<Target> open(const model::PipelineTable& table) override {
    return checkpoints_.states().contains(table.source) ? std::make_unique<Feed>(context_, table.source)
                                                        : nullptr;
  }

  void complete(model::PipelineReport& report) override {
    if (has_listed() && source_error().empty() && report.tables.empty())
      report.warnings.push_back({"no_tables", "no table matches yet", "Create a table, or check --tables."});
    report.mirror.set({});
  }

  void interrupt() override { source_.interrupt(); }

  SourceCluster& source_;
  Checkpoints checkpoints_;
  FeedContext context_;
  std::set<std::string> ignored_;
  async::Instant ignored_until_{};
};

}  // namespace

Task<Status> run_tables(Worker& worker) {
  TableStates states = STROM_CO_TRY(parse_states(worker.checkpoint().state));
  SourceCluster source(worker);
  (void)co_await source.calls().run([&worker] {
    SnapshotDirectory::remove_leftovers(worker.pipeline().id);
    return Status();
  });
  TableMirror mirror(source, std::move(states));
  Status ended = co_await mirror.run();
  co_await source.close();
  co_return ended;
}

}  // namespace strom::ingest::table_mirror
