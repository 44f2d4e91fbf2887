#include "ingest/database/table_plan.h"

#include "base/contains.h"
#include "client/dropped_tables.h"
#include "ingest/database/column_check.h"
#include "ingest/database/mirror.h"
#include "ingest/database/table_target.h"
#include "ingest/names.h"
#include "model/lake_path.h"
#include "model/schema_mapping.h"
#include "text/abridged_list.h"

namespace strom::ingest::database {

namespace {

// Returns the heading under which a table's problem is listed: its first clause, without the table's name and
// other quoted names.
std::string problem_heading(const SourceTable& table) {
  std::string_view text = table.problem;
  if (text.starts_with("table ")) {
    const size_t name = text.find(table.name.table, text.find('.'));
    const size_t end = name == std::string_view::npos ? name : text.find(' ', name + table.name.table.size());
    if (end != std::string_view::npos) text.remove_prefix(end + 1);
  }
  text = text.substr(0, std::min(text.find(';'), text.find(": ")));
  std::string heading;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool quotes =
        std::string_view("'\"`").contains(text[i]) && i > 0 && std::string_view(" .(").contains(text[i - 1]);
    heading += quotes ? "*" : text.substr(i, 1);
    if (quotes) i = std::min(text.find(text[i], i + 1), text.size());
  }
  return heading;
}

std::string key_origin_text(const SourceTable& table) {
  if (table.append_only) return "";
  if (table.key_origin == KeyOrigin::kNamed) return "--key";
  return table.key_origin == KeyOrigin::kUnique ? "unique key" : "primary key";
}

class TablePlanner {
 public:
  TablePlanner(Worker& worker, CheckedSource source) : worker_(worker), source_(std::move(source)) {}

  async::Task<Result<model::IngestJobResult>> run();

 private:
  async::Task<Status> plan_table(const SourceTable& table, model::PlannedTable& plan);
  async::Task<Status> plan_new_target(const SourceTable& table, model::PlannedTable& plan);
  void describe(const SourceTable& table, const model::TableDescriptor& target, model::PlannedTable& plan);
  void warn(model::PlannedTable& plan, model::SourceWarning warning);
  void refuse(model::PlannedTable& plan, model::ProblemList::Problem problem);
  void add_summaries();
  bool is_known(const model::PlannedTable& plan) const {
    return contains(source_.known, model::PipelineTable{plan.source, plan.table});
  }

  Worker& worker_;
  CheckedSource source_;
  std::vector<std::string> existing_;
  std::vector<std::string> reused_;
  std::vector<std::string> appended_;
  std::map<model::TablePath, std::string> lake_sources_;
};

async::Task<Result<model::IngestJobResult>> TablePlanner::run() {
  const model::Pipeline& pipeline = worker_.pipeline();
  const model::SourceUrl url = STROM_CO_TRY(model::SourceUrl::parse(pipeline.from));
  client::Admin admin(worker_.connection());
  auto listed = co_await admin.list_tables(pipeline.database, worker_.deadline());
  if (listed.code() != ErrorCode::kDatabaseNotExist) existing_ = STROM_CO_TRY(std::move(listed));
  model::IngestJobResult result;
  std::vector<model::PipelineTable> taken = source_.known;
  for (const SourceTable& table : source_.tables) {
    model::PlannedTable& plan = result.plan.emplace_back();
    plan.source = table.name.to_string();
    if (table.estimated_rows > 0) plan.estimated_rows = table.estimated_rows;
    if (!table.skipped.empty()) {
      plan.action = model::plan_action::kSkip;
      plan.notes.push_back(table.skipped);
      source_.warnings.push_back(skipped_warning(table));
      continue;
    }
    plan.table = target_name(table.name, url, taken);
    taken.push_back({plan.source, plan.table});
    result.tables.push_back(taken.back());
    STROM_CO_TRY(co_await plan_table(table, plan));
  }
  add_summaries();
  result.warnings = std::move(source_.warnings);
  if (!source_.problems.empty()) result.error = source_.problems.error(kSourceNotReady).message;
  co_return result;
}

async::Task<Status> TablePlanner::plan_table(const SourceTable& table, model::PlannedTable& plan) {
  if (table.append_only) plan.action = model::plan_action::kAppend;
  if (!table.problem.empty()) {
    refuse(plan, {table.problem, problem_heading(table)});
    co_return Status();
  }
  if (table.append_only && !is_known(plan)) appended_.push_back(plan.source);
  plan.key_origin = key_origin_text(table);
  plan.excluded_columns = source_.excluded_columns[table.name];
  for (const model::SourceWarning& warning : table.warnings) warn(plan, warning);
  for (const model::SourceWarning& warning : column_notes(table, worker_.rules())) warn(plan, warning);
  std::optional<model::TableInfo> target;
  if (contains(existing_, plan.table)) target = STROM_CO_TRY(co_await find_target(worker_, plan.table));
  if (!target) {
    Status planned = co_await plan_new_target(table, plan);
    if (planned.ok() || !stops_table(planned.code())) co_return planned;
    refuse(plan, {fmt::format("table {}: {}", plan.source, planned.error().message),
                  planned.code() == ErrorCode::kLakeTableAlreadyExist
                      ? "the lake has a table of that name; purge or move it, or choose another --database"
                      : "the target cannot be created"});
  } else if (const Status usable = check_usable_target(*target, table, is_known(plan)); !usable.ok()) {
    refuse(plan, {fmt::format("table {} does not fit the existing table {}: {}; {}", plan.source,
                              target->path, usable.error().message, replacement_steps(*target)),
                  "the existing target does not fit; drop it, or choose another --database"});
  } else {
    describe(table, target->descriptor(), plan);
    plan.notes.emplace_back("the target already exists");
    if (!is_known(plan)) reused_.push_back(plan.table);
  }
  co_return Status();
}

// The coordinator checks the descriptor afterwards, with the cluster's defaults and limits.
async::Task<Status> TablePlanner::plan_new_target(const SourceTable& table, model::PlannedTable& plan) {
  const model::Schema schema = STROM_CO_TRY(target_schema(table, worker_.rules()));
  model::TableDescriptor target = STROM_CO_TRY(new_target(worker_, schema, table.estimated_rows));
  describe(table, target, plan);
  if (worker_.pipeline().auto_buckets && table.estimated_rows == 0 && target.has_primary_key())
    plan.notes.emplace_back("its size is unknown, so ANALYZE it first if it needs more buckets");
  if (const auto count = buckets_for_size(worker_, table.estimated_rows); count && target.has_primary_key()) {
    if (target.bucket_count()) {
      plan.notes.push_back(fmt::format(
          "{} buckets{}", *count,
          plan.key.size() > 1
              ? fmt::format(", which fill evenly only if {} has many values", plan.bucket_key.front())
              : ""));
    } else {
      warn(plan,
           {"few_buckets",
            fmt::format("{} has about {} rows, which need {} buckets, and a target cannot get more later",
                        plan.source, table.estimated_rows, *count),
            fmt::format("Add --buckets auto. If the pipeline exists, run `strom ingest alter {0} --buckets "
                        "auto`, `strom table drop {1}.{2}` and `strom ingest resync {0} {2}`.",
                        worker_.pipeline().name, worker_.pipeline().database, plan.table)});
    }
  }
  if (is_known(plan)) co_return Status();
  plan.descriptor = target.to_json();
  if (!STROM_CO_TRY(model::TableOptions::parse(target.properties)).lake_enabled) co_return Status();
  const model::TablePath path{worker_.pipeline().database, plan.table};
  const auto [other, is_free] = lake_sources_.emplace(model::lake_path(path, target.properties), plan.source);
  if (!is_free) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "it would share the lake table {} with {}; remove --set {}", other->first,
                         other->second, model::kLakeTableNameKey);
  }
  if (!target.bucket_count())
    target.distribution->bucket_count = worker_.options().get(option::kDefaultBucketNumber);
  const Status checked = co_await worker_.blocking(
      [&] { return worker_.lake().check_new_table(target_lake_format(worker_), path, target); });
  if (checked.code() != ErrorCode::kLakeTableAlreadyExist) co_return checked;
  // The coordinator moves a dropped table's lake table out of the way.
  const auto dropped =
      co_await client::list_dropped_tables(worker_.connection(), path.database, worker_.deadline());
  const auto had_name = [&](const client::DroppedTable& one) { return one.has_lake && one.path == path; };
  co_return dropped.ok() && std::ranges::any_of(*dropped, had_name) ? Status() : checked;
}

void TablePlanner::describe(const SourceTable& table, const model::TableDescriptor& target,
                            model::PlannedTable& plan) {
  plan.key = target.schema.primary_key();
  plan.bucket_key = target.bucket_keys();
  const std::vector<std::string> names = target_names(table, target.schema);
  for (size_t i = 0; i < names.size(); ++i) {
    const SourceColumn& column = table.columns[i];
    const model::DataType wanted = wanted_type(table, i, worker_.rules());
    const model::DataType type =
        contains(plan.key, names[i]) ? target.schema.find(names[i])->type.with_nullable(true) : wanted;
    if (model::same_value_type(type, column.type)) continue;
    plan.retyped_columns.push_back({names[i], type.to_string()});
    if (model::same_value_type(type, wanted)) continue;
    warn(plan,
         {.code = "key_type",
          .message = fmt::format("key column '{}' of {} becomes {}{}, because the target's key cannot be {}",
                                 column.name, plan.source, type,
                                 wanted.root == model::TypeRoot::kTimestampLtz ? " in UTC" : "", wanted)});
  }
}

// An `alter` does not repeat what `create` has said.
void TablePlanner::warn(model::PlannedTable& plan, model::SourceWarning warning) {
  plan.notes.push_back(warning.message);
  if (!is_known(plan)) source_.warnings.push_back(std::move(warning));
}

void TablePlanner::refuse(model::PlannedTable& plan, model::ProblemList::Problem problem) {
  plan.notes.push_back(problem.text);
  if (is_known(plan)) return source_.warnings.push_back({"table_problem", std::move(problem.text)});
  plan.action = model::plan_action::kRefuse;
  source_.problems.add(std::move(problem));
}

void TablePlanner::add_summaries() {
  if (!reused_.empty()) {
    source_.warnings.push_back(
        {"existing_targets",
         fmt::format("{} of the target tables already exist, and those with rows will stop: {}",
                     reused_.size(), text::abridged_list(reused_)),
         fmt::format("`strom ingest resync {} [TABLE...]` replaces their content.",
                     worker_.pipeline().name)});
  }
  if (appended_.empty()) return;
  source_.warnings.push_back(
      {"append_only",
       fmt::format(
           "updates and deletes of {} are not mirrored. An interrupted copy, a TRUNCATE that deletes, or DDL "
           "that changes rows recreates such a log table and its lake table",
           text::abridged_list(appended_))});
}

}  // namespace

async::Task<Result<model::IngestJobResult>> plan_tables(Worker& worker, CheckedSource source) {
  TablePlanner planner(worker, std::move(source));
  co_return co_await planner.run();
}

}  // namespace strom::ingest::database
