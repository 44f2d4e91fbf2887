#include "cli/ingest/mirror_status_output.h"

#include <utility>

#include "base/display_text.h"
#include "model/mirror_status.h"

namespace strom::app {

namespace {

Json mirror_text_json(const std::string& text) { return text.empty() ? Json() : Json(text); }
template <class T>
Json mirror_figure_json(const std::optional<T>& figure) {
  return figure ? Json(*figure) : Json();
}

Json target_lag_json(const model::PipelineStatus& status, const model::IngestTableReport& target) {
  const std::optional<Millis> lag = model::lag_of(status, target);
  return lag ? Json(lag->count()) : Json();
}

Json offset_ranges_json(const std::vector<model::ShardRange>& ranges) {
  Json list = Json::array();
  for (const model::ShardRange& range : ranges)
    list.push_back({{"shard", range.shard}, {"from", range.from}, {"to", range.to}});
  return list;
}

Json recorded_promotion_json(const std::optional<model::Promotion>& promotion) {
  if (!promotion) return {};
  Json offsets = Json::object();
  for (const auto& [shard, offset] : promotion->final_offsets) offsets[shard] = offset;
  return {{"time", json_of(promotion->time)},
          {"forced", promotion->forced},
          {"final_offsets", std::move(offsets)},
          {"lag_records", promotion->lag ? Json(promotion->lag->records) : Json()}};
}

Json copied_groups_json(const std::optional<model::MirroredGroups>& groups) {
  if (!groups) return {};
  Json list = Json::array();
  for (const model::MirroredGroup& group : groups->groups)
    list.push_back({{"id", group.id}, {"state", group.state}, {"detail", mirror_text_json(group.detail)}});
  return {{"copied", groups->copied},
          {"behind", groups->behind},
          {"moved", groups->moved},
          {"active_on_both", groups->active_on_both},
          {"failed", groups->failed},
          {"synced", json_of(groups->synced.value_or(model::kNoTimestamp))},
          {"error", mirror_text_json(groups->error)},
          {"groups", std::move(list)}};
}

Json copied_schemas_json(const std::optional<model::MirroredSchemas>& schemas) {
  if (!schemas) return {};
  return {{"subjects", schemas->subjects},
          {"versions", schemas->versions},
          {"pending", schemas->pending},
          {"skipped", schemas->skipped},
          {"synced", json_of(schemas->synced.value_or(model::kNoTimestamp))},
          {"error", mirror_text_json(schemas->error)}};
}

std::string target_state_text(const model::IngestTableReport& target) {
  if (target.mirror->promotion) return "promoted";
  if (target.source_gone && target.state != model::IngestTableState::kStopped) return "source gone";
  const std::optional<double> share = model::copied_share(target);
  if (target.state != model::IngestTableState::kCopying || !share)
    return std::string(to_string(target.state));
  return fmt::format("copying {:.0f} %", 100 * *share);
}

std::string recorded_promotion_text(const model::Promotion& promotion) {
  std::string text =
      fmt::format("promoted{} at {}", promotion.forced ? " by force" : "", time_text(promotion.time));
  if (promotion.lag)
    text += fmt::format("; it was {} records behind at {}", promotion.lag->records,
                        time_text(promotion.lag->time));
  return text;
}

}  // namespace

Json mirror_status_json(const model::PipelineStatus& status) {
  if (!status.pipeline.mirrors()) return {};
  const auto totals = model::MirrorTotals::of(status);
  return {{"targets", totals.targets},
          {"ready", totals.ready},
          {"promoted", totals.promoted},
          {"late_records", totals.late_records},
          {"gap_records", totals.gap_records},
          {"groups", copied_groups_json(status.report.mirror->groups)},
          {"schemas", copied_schemas_json(status.report.mirror->schemas)}};
}

Json mirror_target_json(const model::PipelineStatus& status, const model::IngestTableReport& target) {
  if (!status.pipeline.mirrors()) return {};
  const model::MirrorProgress& progress = *target.mirror;
  return {{"lag_records", mirror_figure_json(progress.lag_records)},
          {"lag_ms", target_lag_json(status, target)},
          {"copied_ratio", mirror_figure_json(model::copied_share(target))},
          {"ready", progress.ready},
          {"not_ready", mirror_text_json(progress.not_ready)},
          {"promotion", recorded_promotion_json(progress.promotion)},
          {"late", offset_ranges_json(model::late_ranges_of(target))},
          {"gaps", offset_ranges_json(progress.gaps)}};
}

void report_mirror_targets(const model::PipelineStatus& status, Report& report) {
  const auto totals = model::MirrorTotals::of(status);
  report.fact("targets", fmt::format("{}, of which {} ready for promotion and {} promoted", totals.targets,
                                     totals.ready, totals.promoted));
  if (const auto& groups = status.report.mirror->groups) report.fact("groups", to_string(*groups));
  if (const auto& schemas = status.report.mirror->schemas) report.fact("schemas", to_string(*schemas));
  report.begin_list("tables",
                    {"source", "table", "state", "copied_rows", "changes", "lag_records", "lag_ms", "ready"});
  for (const model::IngestTableReport& target : status.report.tables) {
    const model::MirrorProgress& progress = *target.mirror;
    report.entry({Json(target.source), Json(target.table), Json(target_state_text(target)),
                  Json(target.copied_rows), Json(target.changes), mirror_figure_json(progress.lag_records),
                  target_lag_json(status, target),
                  progress.promotion ? Json() : Json(progress.ready ? "yes" : "no")});
  }
  report.end_list();
}

void print_mirror_remarks(const model::PipelineStatus& status) {
  const bool topic = status.pipeline.reads_topics();
  const char* separator = "\n";
  const auto print = [&separator](const std::string& name, const std::string& text) {
    fmt::print("{}{}: {}\n", std::exchange(separator, ""), printable(name), printable(text));
  };
  for (const model::IngestTableReport& target : status.report.tables) {
    const model::MirrorProgress& progress = *target.mirror;
    if (!progress.not_ready.empty()) print(target.source, "not ready: " + progress.not_ready);
    if (progress.promotion) print(target.source, recorded_promotion_text(*progress.promotion));
    if (const auto& late = model::late_ranges_of(target); !late.empty())
      print(target.source, "late records, only in the source: " + model::ranges_text(late, topic));
    if (!progress.gaps.empty())
      print(target.source,
            "expired before the first copy reached them: " + model::ranges_text(progress.gaps, topic));
  }
  for (const model::MirroredGroup& group :
       status.report.mirror->groups.value_or(model::MirroredGroups()).groups) {
    if (group.state != model::mirrored_group::kCopied)
      print("group " + group.id, group.state + (group.detail.empty() ? "" : ": " + group.detail));
  }
  for (const model::PipelineIssue& issue : model::mirror_issues(status))
    fmt::print("\nwarning: {}\n  {}\n", printable(issue.message), printable(issue.remedy));
}

}  // namespace strom::app
