#include "model/mirror_status.h"

#include <algorithm>

namespace strom::model {

namespace {

// A report is input, so a sum must not overflow.
int64_t add_offset_counts(int64_t a, int64_t b) { return b > INT64_MAX - a ? INT64_MAX : a + b; }

std::optional<PipelineIssue> late_records_issue(const PipelineStatus& status) {
  const auto is_late = [](const IngestTableReport& target) { return !late_ranges_of(target).empty(); };
  const auto first = std::ranges::find_if(status.report.tables, is_late);
  if (first == status.report.tables.end()) return std::nullopt;
  const auto more = std::ranges::count_if(status.report.tables, is_late) - 1;
  const bool topic = status.pipeline.reads_topics();
  const std::string_view kind = topic ? "topic" : "table";
  const std::string& name = status.pipeline.name;
  return PipelineIssue{
      "ingest_late_records",
      fmt::format("pipeline {}: {} {} was promoted, but its source has records that were not copied: {}{}",
                  name, kind, first->source, ranges_text(late_ranges_of(*first), topic),
                  more > 0 ? fmt::format("; so {} {} more", more == 1 ? "has" : "have", more) : ""),
      fmt::format("Move the {} that still use the source, and write those records here. Then run `strom "
                  "ingest promote {} {} "
                  "--accept-late`.",
                  topic ? "producers" : "writers", name, first->source)};
}

std::optional<PipelineIssue> gone_source_issue(const PipelineStatus& status) {
  const auto is_gone = [](const IngestTableReport& target) {
    return target.source_gone && !target.mirror->promotion;
  };
  const auto first = std::ranges::find_if(status.report.tables, is_gone);
  if (first == status.report.tables.end()) return std::nullopt;
  const auto more = std::ranges::count_if(status.report.tables, is_gone) - 1;
  const std::string& name = status.pipeline.name;
  return PipelineIssue{
      "ingest_table_gone",
      fmt::format("pipeline {} keeps table {}{}, whose source was dropped or renamed", name, first->table,
                  more > 0 ? fmt::format(" and {} more", more) : ""),
      fmt::format(
          "`strom ingest promote {} {} --force` makes it an ordinary table, with the rows that it has.", name,
          first->table),
      false};
}

}  // namespace

int64_t offsets_in(const std::vector<ShardRange>& ranges) {
  int64_t total = 0;
  for (const ShardRange& range : ranges) {
    if (range.from >= 0 && range.to > range.from) total = add_offset_counts(total, range.to - range.from);
  }
  return total;
}

const std::vector<ShardRange>& late_ranges_of(const IngestTableReport& target) {
  return target.mirror->promotion ? target.mirror->promotion->late : target.mirror->late;
}

std::optional<Millis> lag_of(const PipelineStatus& status, const IngestTableReport& target) {
  if (target.mirror->promotion) return Millis(0);
  const bool is_current = status.reported && status.report.common_error().empty();
  return is_current ? target.mirror->lag : std::max(target.mirror->lag, status.report.lag);
}

std::optional<double> copied_share(const IngestTableReport& target) {
  using enum IngestTableState;
  if (target.state == kStreaming || target.state == kCatchingUp) return 1;
  if (target.state != kCopying || target.estimated_rows.value_or(0) <= 0) return std::nullopt;
  return std::clamp(static_cast<double>(target.copied_rows) / static_cast<double>(*target.estimated_rows),
                    0.0, 0.99);
}

MirrorTotals MirrorTotals::of(const PipelineStatus& status) {
  MirrorTotals totals;
  for (const IngestTableReport& target : status.report.tables) {
    ++totals.targets;
    if (target.mirror->promotion) {
      ++totals.promoted;
    } else if (target.mirror->ready) {
      ++totals.ready;
    }
    totals.late_records = add_offset_counts(totals.late_records, offsets_in(late_ranges_of(target)));
    totals.gap_records = add_offset_counts(totals.gap_records, offsets_in(target.mirror->gaps));
  }
  return totals;
}

std::string to_string(const MirroredGroups& groups) {
  std::string text = fmt::format("{} copied, {} moved", groups.copied, groups.moved);
  if (groups.behind > 0) text += fmt::format(", {} behind", groups.behind);
  if (groups.active_on_both > 0) text += fmt::format(", {} active on both sides", groups.active_on_both);
  if (groups.failed > 0) text += fmt::format(", {} failed", groups.failed);
  return text;
}

std::string to_string(const MirroredSchemas& schemas) {
  std::string text =
      fmt::format("{} version{} of {} subject{}", schemas.versions, schemas.versions == 1 ? "" : "s",
                  schemas.subjects, schemas.subjects == 1 ? "" : "s");
  if (schemas.pending > 0) text += fmt::format(", {} pending", schemas.pending);
  if (schemas.skipped > 0) text += fmt::format(", {} skipped", schemas.skipped);
  return text;
}

std::vector<PipelineIssue> mirror_issues(const PipelineStatus& status) {
  std::vector<PipelineIssue> found;
  if (auto late = late_records_issue(status)) found.push_back(*std::move(late));
  if (auto gone = gone_source_issue(status)) found.push_back(*std::move(gone));
  // A failing pipeline has one cause, and shutting the source down is the last step of a move.
  const MirrorTotals totals = MirrorTotals::of(status);
  if (!status.reported || !status.report.common_error().empty() ||
      (totals.targets > 0 && totals.promoted == totals.targets))
    return found;
  const auto add = [&](const char* code, std::string_view what, const auto& part) {
    if (!part || part->error.empty()) return;
    found.push_back({code,
                     fmt::format("pipeline {} fails to copy {}: {}", status.pipeline.name, what, part->error),
                     "Correct the cause; the pipeline resumes by itself. Records are still copied."});
  };
  add("ingest_groups_failing", "the offsets of groups", status.report.mirror->groups);
  add("ingest_schemas_failing", "schemas", status.report.mirror->schemas);
  return found;
}

}  // namespace strom::model
