#include "coordinator/ingest/mirror_rules.h"

#include <algorithm>
#include <set>
#include <span>

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "coordinator/wal/rules.h"
#include "model/mirror_report.h"
#include "model/problem_list.h"
#include "model/rebuild.h"

namespace strom::coordinator {

namespace {

std::string some_names(const std::vector<std::string>& names) {
  constexpr size_t kMaxNamed = 5;
  const size_t named = std::min(names.size(), kMaxNamed);
  return fmt::format("{}{}", fmt::join(std::span(names).first(named), ", "),
                     named < names.size() ? fmt::format(" and {} more", names.size() - named) : "");
}

Status check_new_target(const Coordinator& coordinator, const model::Pipeline& pipeline,
                        const model::PlannedTarget& target) {
  model::TableDescriptor descriptor = STROM_TRY(model::TableDescriptor::parse_json(target.descriptor));
  descriptor.properties.set(model::kMirrorKey, model::MirrorMark{pipeline.name, pipeline.id}.to_string());
  // Only the creation itself probes the store.
  if (is_diskless(descriptor.properties) && !coordinator.settings().options.is_set(option::kRemoteDataDir)) {
    return make_error(ErrorCode::kInvalidConfig,
                      "table.storage=object needs the remote log, but remote.data.dir is not set");
  }
  Status planned =
      coordinator.check(CreateTable{.path = model::public_path(pipeline.target_path(target.table)),
                                    .descriptor = descriptor,
                                    .ignore_if_exists = true,
                                    .successor_of = model::rebuild_of(pipeline)});
  return planned.code() == ErrorCode::kDatabaseNotExist ? Status() : planned;
}

}  // namespace

Error rebuild_refusal(const model::Pipeline& pipeline) {
  return make_error(
      ErrorCode::kInvalidConfig,
      "pipeline {0} rebuilds table {1}; `strom table rebuild {1}` finishes that, and --cancel ends it",
      pipeline.name, model::rebuilt_path(pipeline));
}

const TableState* marked_table(const State& state, const model::Pipeline& pipeline,
                               const std::string& table) {
  const TableState* found = state.find_table(pipeline.target_path(table));
  const auto mark = found != nullptr ? model::mirror_of(found->registration.properties) : std::nullopt;
  return mark && mark->id == pipeline.id ? found : nullptr;
}

AlterTable mark_event(const TableState& table, std::optional<model::MirrorMark> mark) {
  const std::string* current = table.registration.properties.find(model::kMirrorKey);
  return {.path = table.path,
          .mark = MarkChange{table.id(), current != nullptr ? *current : "", mark ? mark->to_string() : ""}};
}

std::vector<model::PipelineTable> mirror_targets(const State& state, const PipelineRunner& runner) {
  std::vector<model::PipelineTable> targets;
  std::set<std::string> names;
  const auto add = [&](const std::string& source, const std::string& table) {
    if (!table.empty() && names.insert(table).second) targets.push_back({source, table});
  };
  for (const model::PipelineTable& table : runner.checkpoint().tables) add(table.source, table.table);
  for (const model::IngestTableReport& table : runner.last_report().tables) add(table.source, table.table);
  // A restored checkpoint may be older than the catalog.
  for (const auto& [path, table] : state.tables) {
    const auto mark = model::mirror_of(table.registration.properties);
    if (!mark || mark->id != runner.pipeline().id) continue;
    const std::string* topic = table.registration.properties.find(model::kKafkaTopicKey);
    add(topic != nullptr ? *topic : path.to_string(), path.to_string());
  }
  return targets;
}

Result<model::PipelineTable> named_target(const model::Pipeline& pipeline,
                                          const std::vector<model::PipelineTable>& targets,
                                          const std::string& name) {
  for (const auto member : {&model::PipelineTable::source, &model::PipelineTable::table}) {
    if (const auto found = std::ranges::find(targets, name, member); found != targets.end()) return *found;
  }
  const auto has_name = [&](const model::PipelineTable& target) {
    return pipeline.target_path(target.table).table == name;
  };
  const auto matches = pipeline.reads_topics() ? 0 : std::ranges::count_if(targets, has_name);
  if (matches == 1) return *std::ranges::find_if(targets, has_name);
  if (matches > 1) {
    return make_error(ErrorCode::kInvalidConfig, "pipeline {} has {} tables named {}; use DATABASE.TABLE",
                      pipeline.name, matches, name);
  }
  return make_error(ErrorCode::kInvalidConfig, "pipeline {0} has no {1} '{2}'; see `strom ingest status {0}`",
                    pipeline.name, pipeline.reads_topics() ? "topic" : "table", excerpt(name));
}

Status judge_mirror_plan(const Coordinator& coordinator, const model::Pipeline& pipeline, bool dry_run,
                         model::IngestJobResult& found) {
  model::MirrorPlan plan = *found.mirror;
  for (model::PlannedTarget& target : plan.targets) {
    if (target.descriptor.empty()) continue;
    const Status valid = check_new_target(coordinator, pipeline, target);
    target.descriptor.clear();
    if (valid.ok()) continue;
    if (valid.code() == ErrorCode::kNotCoordinatorLeader || model::rebuild_of(pipeline)) return valid.error();
    target.action = model::mirror_action::kRefuse;
    plan.findings.push_back({"target_refused",
                             fmt::format("{} {}", pipeline.reads_topics() ? "topic" : "table", target.source),
                             valid.error().message, "Change --set or --buckets, or use --exclude.", true});
  }
  if (found.tables.size() > model::kMaxPipelineTables) {
    plan.findings.push_back({"too_many_targets", "",
                             fmt::format("{} targets match, and the limit of a pipeline is {}",
                                         found.tables.size(), model::kMaxPipelineTables),
                             "Split them among several pipelines.", true});
  }
  model::ProblemList problems;
  for (const model::MirrorFinding& finding : plan.findings) {
    if (!finding.blocks) continue;
    problems.add({fmt::format("{}{}{}{}{}", finding.subject, finding.subject.empty() ? "" : ": ",
                              finding.message, finding.remedy.empty() ? "" : ". ", finding.remedy)});
  }
  found.mirror.set(std::move(plan));
  if (dry_run || problems.empty()) return {};
  return problems.error(fmt::format("pipeline {} cannot mirror its source", pipeline.name));
}

Status check_keeps_targets(const State& state, const PipelineRunner& runner,
                           const std::vector<model::PipelineTable>& selected) {
  std::vector<std::string> left;
  for (const model::PipelineTable& target : mirror_targets(state, runner)) {
    if (marked_table(state, runner.pipeline(), target.table) != nullptr &&
        std::ranges::count(selected, target.table, &model::PipelineTable::table) == 0)
      left.push_back(target.table);
  }
  if (left.empty()) return {};
  return make_error(
      ErrorCode::kInvalidConfig,
      "the change would leave {0} without any writer; first run `strom ingest promote {1} {2}`, "
      "with --force if its source stays in use, or `strom table drop {2}`",
      some_names(left), runner.pipeline().name, left.front());
}

Result<model::Pipeline> with_mirror_resync(const State& state, const PipelineRunner& runner,
                                           const std::vector<std::string>& names) {
  model::Pipeline pipeline = runner.pipeline();
  if (names.empty()) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "a resync drops and recreates a mirror's target, so name each one: `strom ingest resync "
        "{} TARGET...`",
        pipeline.name);
  }
  const std::vector<model::PipelineTable> targets = mirror_targets(state, runner);
  for (const std::string& name : names) {
    const model::PipelineTable target = STROM_TRY(named_target(pipeline, targets, name));
    if (runner.mirror().is_promoted(target.table)) {
      return make_error(ErrorCode::kInvalidConfig,
                        "{} is promoted, so a resync would drop what its clients have written; to mirror its "
                        "source again, drop the target and the pipeline, and create a new pipeline",
                        target.table);
    }
    pipeline.resync_tables[target.table] = pipeline.revision + 1;
  }
  return pipeline;
}

Result<std::vector<model::SourceWarning>> check_mirror_drop(const State& state, const PipelineRunner& runner,
                                                            bool force) {
  const model::Pipeline& pipeline = runner.pipeline();
  const std::vector<model::IngestTableReport>& reports = runner.last_report().tables;
  std::vector<std::string> open;
  for (const model::PipelineTable& target : mirror_targets(state, runner)) {
    const auto report = std::ranges::find(reports, target.table, &model::IngestTableReport::table);
    const bool is_coming = state.find_table(pipeline.target_path(target.table)) == nullptr &&
                           (report == reports.end() || report->state != model::IngestTableState::kStopped);
    if (!runner.mirror().is_promoted(target.table) &&
        (is_coming || marked_table(state, pipeline, target.table) != nullptr))
      open.push_back(target.table);
  }
  if (!open.empty() && !force) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "pipeline {0} has targets that are not promoted: {1}. Run `strom ingest promote {0} "
        "--all` first, or add --force, which leaves them as they are and lets clients write them",
        pipeline.name, some_names(open));
  }
  std::vector<model::SourceWarning> warnings;
  if (!open.empty()) {
    warnings.push_back({"unpromoted_targets",
                        fmt::format("clients can now write targets that were not promoted, and may lack "
                                    "records of their source: {}",
                                    some_names(open)),
                        "Remove those that you do not need with `strom table drop`."});
  }
  for (const auto& [table, promotion] : runner.mirror().promotions()) {
    if (promotion.late.empty()) continue;
    warnings.push_back(
        {"late_records", fmt::format("only the source of {} has {}", table,
                                     model::ranges_text(promotion.late, pipeline.reads_topics()))});
  }
  return warnings;
}

}  // namespace strom::coordinator
