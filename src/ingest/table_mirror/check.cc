// The check of a table mirror, whose plan `create --dry-run` prints.
#include <algorithm>

#include "client/views.h"
#include "ingest/names.h"
#include "ingest/table_mirror/driver.h"
#include "ingest/table_mirror/plan.h"
#include "ingest/table_mirror/state.h"
#include "ingest/topic_mirror/targets.h"

namespace strom::ingest::table_mirror {

using async::Task;

namespace {

class TablesCheck {
 public:
  explicit TablesCheck(SourceCluster& source)
      : source_(source), worker_(source.worker()), taken_(worker_.checkpoint().tables) {}

  Task<Result<model::IngestJobResult>> run() {
    states_ = STROM_CO_TRY(parse_states(worker_.checkpoint().state));
    STROM_CO_TRY(co_await source_.connect());
    const std::vector<model::TablePath> paths = STROM_CO_TRY(co_await source_.tables());
    for (const model::TablePath& path : paths) {
      const std::optional<model::TableInfo> table = STROM_CO_TRY(co_await source_.find(path));
      if (table) STROM_CO_TRY(co_await add_table(*table));
    }
    if (plan_.targets.empty()) {
      plan_.findings.push_back({.code = "no_tables",
                                .message = "no table matches yet",
                                .remedy = "Check that --tables has patterns such as 'shop.*', and that the "
                                          "source's user may describe the tables."});
    }
    if (topics_ > 0) {
      plan_.findings.push_back(
          {.code = "topics",
           .message = fmt::format("the tables of Kafka topics are left out, {} in all", topics_),
           .remedy = "Mirror them with --from kafka://HOST:PORT --topics REGEX --mode mirror."});
    }
    STROM_CO_TRY(co_await add_views());
    result_.mirror.set(std::move(plan_));
    co_return std::move(result_);
  }

 private:
  Task<Status> add_table(const model::TableInfo& table) {
    topics_ += table.is_topic() ? 1 : 0;
    if (STROM_CO_TRY(co_await is_ignored(source_, table, taken_))) co_return Status();
    const auto known = states_.find(table.path.to_string());
    TablePlan plan;
    if (known != states_.end() && known->second.target_id >= 0) {
      plan = STROM_CO_TRY(co_await plan_known(table, known->second));
    } else {
      std::erase_if(taken_,
                    [&](const model::PipelineTable& one) { return one.source == table.path.to_string(); });
      plan = STROM_CO_TRY(co_await plan_table(source_, table, taken_));
      taken_.push_back({plan.target.source, plan.target.table});
    }
    if (plan.target.action == model::mirror_action::kCreate)
      plan.target.descriptor = plan.descriptor.to_json();
    if (plan.target.action != model::mirror_action::kRefuse)
      result_.tables.push_back({plan.target.source, plan.target.table});
    plan_.targets.push_back(std::move(plan.target));
    std::ranges::move(plan.findings, std::back_inserter(plan_.findings));
    co_return Status();
  }

  // An alter repeats only what its settings may change for an existing target.
  Task<Result<TablePlan>> plan_known(const model::TableInfo& table, const TableState& state) {
    TablePlan plan{{.source = table.path.to_string(),
                    .table = state.target,
                    .action = std::string(model::mirror_action::kKeep),
                    .source_buckets = table.bucket_count}};
    const auto target = STROM_CO_TRY(
        co_await topic_mirror::find_mirror_target(worker_, worker_.pipeline().target_path(state.target)));
    if (!target || !model::mirror_of(target->properties)) co_return plan;
    plan.target.buckets = target->bucket_count;
    TargetSite site = STROM_CO_TRY(co_await target_site(source_, table));
    site.may_enable_lake = target->options.lake_enabled;
    TargetOptions options = STROM_CO_TRY(target_options(table, worker_.pipeline(), site));
    plan.target.settings = options.descriptor.properties;
    for (model::MirrorFinding& finding : options.findings) {
      if (finding.code == "keeps_less") plan.add(std::move(finding));
    }
    co_return plan;
  }

  Task<Status> add_views() {
    if (!source_.is_strom()) co_return Status();
    const std::vector<std::string> databases = STROM_CO_TRY(co_await source_.databases());
    for (const std::string& database : databases) {
      const auto views = co_await client::list_view_names(source_.connection(), database, source_.deadline());
      if (views.code() == ErrorCode::kUnsupportedVersion || views.code() == ErrorCode::kDatabaseNotExist)
        continue;
      if (!views.ok()) co_return source_error(views.error());
      for (const std::string& view : *views) {
        if (!selects_table(worker_.pipeline(), {database, view})) continue;
        plan_.findings.push_back({.code = "view",
                                  .subject = fmt::format("view {}.{}", database, view),
                                  .message = "it is not copied",
                                  .remedy = "Create it again over the targets."});
      }
    }
    co_return Status();
  }

  SourceCluster& source_;
  Worker& worker_;
  std::vector<model::PipelineTable> taken_;
  TableStates states_;
  model::IngestJobResult result_;
  model::MirrorPlan plan_;
  int64_t topics_ = 0;
};

}  // namespace

Task<Result<model::IngestJobResult>> check_tables(Worker& worker) {
  SourceCluster source(worker);
  TablesCheck check(source);
  Result<model::IngestJobResult> result = co_await check.run();
  co_await source.close();
  co_return result;
}

}  // namespace strom::ingest::table_mirror
