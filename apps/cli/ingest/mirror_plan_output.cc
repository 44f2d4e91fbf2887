#include "cli/ingest/mirror_plan_output.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "model/mirror_report.h"

namespace strom::app {

namespace {

Json planned_target_json(const model::PlannedTarget& target) {
  const auto number = [](std::optional<int64_t> value) { return value ? Json(*value) : Json(); };
  return {{"source", target.source},
          {"table", target.table.empty() ? Json() : Json(target.table)},
          {"action", target.action},
          {"source_buckets", target.source_buckets},
          {"buckets", target.buckets},
          {"partitions", number(target.partitions)},
          {"estimated_records", number(target.estimated_records)},
          {"settings", json_of(target.settings)},
          {"notes", target.notes}};
}

void add_mirror_plan(const model::MirrorPlan& plan, Json& document) {
  for (const char* name : {"plan", "groups", "findings"}) document[name] = Json::array();
  for (const model::PlannedTarget& target : plan.targets)
    document["plan"].push_back(planned_target_json(target));
  for (const model::PlannedGroup& group : plan.groups) {
    document["groups"].push_back(Json{{"id", group.id},
                                      {"type", group.type},
                                      {"action", group.action},
                                      {"topics", group.topics},
                                      {"note", group.note}});
  }
  for (const model::MirrorFinding& finding : plan.findings) {
    document["findings"].push_back(Json{{"code", finding.code},
                                        {"subject", finding.subject},
                                        {"message", finding.message},
                                        {"remedy", finding.remedy},
                                        {"blocks", finding.blocks}});
  }
  document["subjects"] = plan.subjects;
}

std::string plural_text(int64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string planned_target_text(const model::PlannedTarget& target, bool topics) {
  if (target.action == model::mirror_action::kSkip || target.action == model::mirror_action::kRefuse)
    return target.action;
  std::string text = fmt::format("{} {}", target.action, target.table);
  if (target.buckets > 0) text += " with " + plural_text(target.buckets, topics ? "partition" : "bucket");
  if (target.source_buckets > 0 && target.source_buckets != target.buckets)
    text += fmt::format(" (the source has {})", target.source_buckets);
  if (target.partitions) text += ", " + plural_text(*target.partitions, "partition");
  if (target.estimated_records > 0)
    text += ", about " + plural_text(*target.estimated_records, topics ? "record" : "row");
  return text;
}

void print_planned_objects(const model::MirrorPlan& plan, bool topics) {
  const auto print_detail = [](const std::string& text) { fmt::print("    {}\n", printable(text)); };
  if (!plan.targets.empty()) fmt::print("plan:\n");
  for (const model::PlannedTarget& target : plan.targets) {
    fmt::print("  {}: {}\n", printable(target.source), printable(planned_target_text(target, topics)));
    for (const auto& [key, value] : target.settings) print_detail(fmt::format("{}={}", key, value));
    std::ranges::for_each(target.notes, print_detail);
  }
  if (!plan.groups.empty()) fmt::print("groups:\n");
  for (const model::PlannedGroup& group : plan.groups) {
    const std::string list = fmt::to_string(fmt::join(group.topics, ", "));
    fmt::print("  {}: {}{}{}\n", printable(group.id), printable(group.action),
               list.empty() ? "" : " the offsets in ", printable(list));
    if (!group.note.empty()) print_detail(group.note);
  }
  if (!plan.subjects.empty()) fmt::print("subjects:\n");
  for (const std::string& subject : plan.subjects) fmt::print("  {}\n", printable(subject));
}

// The findings are the result of a dry run, and otherwise warnings.
void print_findings(const std::vector<model::MirrorFinding>& findings, bool dry_run) {
  std::FILE* out = dry_run ? stdout : stderr;
  if (dry_run && !findings.empty()) fmt::print("findings:\n");
  for (const model::MirrorFinding& finding : findings) {
    fmt::print(out, "{}{}: {}{}{}\n", dry_run ? "  " : "", finding.blocks ? "error" : "warning",
               printable(finding.subject), finding.subject.empty() ? "" : ": ", printable(finding.message));
    if (!finding.remedy.empty())
      fmt::print(out, "{}{}\n", dry_run ? "    " : "  ", printable(finding.remedy));
  }
}

void print_mirror_text(const model::PipelineChange& change, const model::MirrorPlan& plan) {
  if (change.dry_run) print_planned_objects(plan, change.pipeline.reads_topics());
  print_findings(plan.findings, change.dry_run);
  if (change.dry_run) return;
  for (const model::PlannedTarget& target : plan.targets) {
    if (target.action != model::mirror_action::kSkip)
      fmt::print("{} -> {}\n", printable(target.source), printable(target.table));
  }
  if (change.action == model::PipelineAction::kCreate)
    fmt::print("created pipeline {0}; `strom ingest sync {0}` waits for its rows\n", change.pipeline.name);
}

}  // namespace

Status print_mirror_plan(const model::PipelineChange& change, const model::MirrorPlan& plan, Output output,
                         Json document) {
  const auto blocking = std::ranges::count(plan.findings, true, &model::MirrorFinding::blocks);
  if (output == Output::kJson) {
    add_mirror_plan(plan, document);
    STROM_TRY(print_json(document));
  } else {
    print_mirror_text(change, plan);
    if (change.dry_run && blocking == 0) fmt::print("the source is ready; nothing was changed\n");
  }
  if (blocking == 0) return {};
  std::fflush(stdout);
  const auto first = std::ranges::find(plan.findings, true, &model::MirrorFinding::blocks);
  return make_error(
      ErrorCode::kInvalidConfig, "the mirror would be refused for {}, and nothing was changed: {}{}{}",
      plural_text(blocking, "finding"), first->subject, first->subject.empty() ? "" : ": ", first->message);
}

}  // namespace strom::app
