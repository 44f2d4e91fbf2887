#include "ingest/cluster/driver.h"

#include <set>

#include "base/contains.h"
#include "ingest/cluster/feed.h"
#include "ingest/cluster/plan.h"
#include "ingest/cluster/rocks_snapshot.h"

namespace strom::ingest::cluster {

using async::Task;

namespace {

constexpr Millis kTablesReportInterval{50};
constexpr std::chrono::seconds kTablesDiscoveryInterval{2};
constexpr std::chrono::minutes kIgnoredTablesLifetime{10};

// Starts a feed for each table, and reports for all of them.
class TablesDriver {
 public:
  TablesDriver(SourceCluster& source, TableStates states)
      : worker_(source.worker()),
        source_(source),
        checkpoints_(worker_, std::move(states)),
        context_{source, checkpoints_},
        scope_(worker_.loop()) {}

  Task<Status> run() {
    (void)co_await source_.calls().run([this] {
      SnapshotDirectory::remove_leftovers(worker_.pipeline().id);
      return Status();
    });
    start_feeds();
    scope_.spawn(keep_discovering());
    while (!worker_.stopping() && !needs_new_login()) {
      report();
      co_await worker_.pause(kTablesReportInterval + Millis(std::ssize(feeds_) / 5));
    }
    context_.stopping = true;
    source_.interrupt();
    co_await scope_.stop();
    const Status stored = co_await checkpoints_.store();
    report();
    co_return needs_new_login() ? round_ : stored;
  }

 private:
  // The next run reads the password and the certificates again.
  bool needs_new_login() const { return round_.code() == ErrorCode::kAuthenticate; }

  void start_feeds() {
    for (const auto& [source, state] : checkpoints_.states()) {
      if (!feeds_.contains(source)) scope_.spawn(run_feed(source));
    }
  }

  Task<void> run_feed(std::string source) {
    Feed& feed = feeds_.try_emplace(source, context_, source).first->second;
    co_await feed.run();
    if (!feed.abandoned()) co_return;
    checkpoints_.forget(source);
    feeds_.erase(source);
  }

  // This also stores the checkpoints that the feeds have taken.
  Task<void> keep_discovering() {
    const async::Duration interval = worker_.options().get(option::kIngestCheckpointInterval);
    async::Instant next_round{};
    async::Instant next_store = worker_.loop().now() + interval;
    int64_t tried = 0;
    while (!context_.stopping && !worker_.stopping()) {
      const int64_t sync = worker_.pending_sync().value_or(0);
      if (sync > tried || worker_.loop().now() >= next_round) {
        tried = sync;
        Status round = co_await discover();
        if (round.ok()) context_.sync = std::max(context_.sync, sync);
        if (worker_.loop().now() >= next_store) {
          const Status stored = co_await checkpoints_.store();
          if (round.ok()) round = stored;
          if (stored.ok()) next_store = worker_.loop().now() + interval;
        }
        if (!context_.stopping) round_ = std::move(round);
        context_.unreachable = round_.ok() ? "" : round_.error().message;
        listed_ = true;
        next_round =
            worker_.loop().now() +
            (round_.ok() ? std::min<async::Duration>(kTablesDiscoveryInterval, interval) : Millis(500));
      }
      co_await worker_.pause(kTablesReportInterval);
    }
  }

  Task<Status> discover() {
    STROM_CO_TRY(co_await source_.connect());
    const std::vector<model::TablePath> paths = STROM_CO_TRY(co_await source_.tables());
    if (worker_.loop().now() >= ignored_until_) {
      ignored_.clear();
      ignored_until_ = worker_.loop().now() + kIgnoredTablesLifetime;
    }
    std::vector<model::PipelineTable> taken = checkpoints_.tables();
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
    const Worker::ForeignTables foreign = STROM_CO_TRY(co_await checkpoints_.claim(std::move(added)));
    for (const model::PipelineTable& table : taken) {
      if (!foreign.contains(table.table)) continue;
      refused.push_back(
          refusal(table, fmt::format("its target belongs to pipeline {}; exclude it from one of them",
                                     foreign.at(table.table))));
    }
    refused_ = std::move(refused);
    start_feeds();
    co_return Status();
  }

  static model::IngestTableReport refusal(const model::PipelineTable& table, std::string reason) {
    model::IngestTableReport report{.source = table.source,
                                    .table = table.table,
                                    .state = model::IngestTableState::kStopped,
                                    .error = std::move(reason)};
    report.mirror.set({.not_ready = report.error});
    return report;
  }

  void report() {
    // Until then, the worker reports the tables that the check has found.
    if (!listed_ && feeds_.empty()) return;
    model::PipelineReport& report = worker_.report();
    std::vector<model::IngestTableReport> tables;
    std::string error = round_.ok() ? "" : round_.error().message;
    std::optional<int64_t> records = 0;
    Millis lag(0);
    std::string waits_for = round_.ok() ? "" : "the source";
    for (const auto& [source, feed] : feeds_) {
      const model::IngestTableReport& table = tables.emplace_back(feed.report());
      if (!feed.synced(context_.sync) && waits_for.empty()) waits_for = "table " + table.table;
      if (table.state == model::IngestTableState::kStopped || !table.mirror->lag) continue;
      if (error.empty() && !feed.retrying().empty())
        error = fmt::format("table {}: {}", source, feed.retrying());
      lag = std::max(lag, *table.mirror->lag);
      records = records && table.mirror->lag_records ? std::optional(*records + *table.mirror->lag_records)
                                                     : std::nullopt;
    }
    const bool prepares =
        std::ranges::any_of(tables, [](const auto& table) { return table.mirror->request != 0; });
    tables.insert(tables.end(), refused_.begin(), refused_.end());
    const bool is_news = prepares && tables != report.tables;
    report.tables = std::move(tables);
    if (listed_ && error.empty()) worker_.recovered();
    if (listed_) report.error = std::move(error);
    if (listed_) report.needs_user = round_.code() == ErrorCode::kInvalidConfig || needs_new_login();
    report.lag = lag;
    report.lag_records = records;
    report.warnings.clear();
    if (round_.ok() && report.tables.empty())
      report.warnings.push_back({"no_tables", "no table matches yet", "Create a table, or check --tables."});
    const bool syncs = worker_.pending_sync().has_value();
    report.mirror.set({.sync_waits_for = syncs ? waits_for : ""});
    if (syncs && waits_for.empty() && context_.sync > reached_) worker_.reach_sync(reached_ = context_.sync);
    if (is_news) worker_.report_now();
  }

  Worker& worker_;
  SourceCluster& source_;
  Checkpoints checkpoints_;
  FeedContext context_;
  std::map<std::string, Feed> feeds_;
  std::vector<model::IngestTableReport> refused_;
  std::set<std::string> ignored_;
  async::Instant ignored_until_{};
  Status round_;  // of the last discovery
  bool listed_ = false;
  int64_t reached_ = 0;
  async::TaskScope scope_;
};

}  // namespace

Task<Status> run_tables(Worker& worker) {
  TableStates states = STROM_CO_TRY(parse_states(worker.checkpoint().state));
  SourceCluster source(worker);
  TablesDriver driver(source, std::move(states));
  Status ended = co_await driver.run();
  co_await source.close();
  co_return ended;
}

}  // namespace strom::ingest::cluster
