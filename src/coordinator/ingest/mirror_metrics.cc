#include "coordinator/ingest/mirror_metrics.h"

#include <algorithm>
#include <limits>

#include "model/mirror_status.h"

namespace strom::coordinator {

namespace {

constexpr double kUnknownMirrorFigure = std::numeric_limits<double>::quiet_NaN();

void set_mirror_count(const Gauge& gauge, int64_t value) { gauge.set(static_cast<double>(value)); }

// Targets that a person must look at come first.
int attention_rank(const model::IngestTableReport* target) {
  if (target->state == model::IngestTableState::kStopped || !model::late_ranges_of(*target).empty()) return 0;
  return target->mirror->promotion ? 2 : 1;
}

}  // namespace

MirrorMetrics::Target::Target(const MetricScope& scope)
    : lag(scope.gauge("lagSeconds",
                      "Time since the mirror's target last had all of its source; NaN if unknown.")),
      lag_records(scope.gauge("lagRecords",
                              "Number of source offsets that the mirror's target lacks; NaN if unknown.")),
      copied(scope.gauge("copiedRatio",
                         "Share of the target's first copy that is done, from 0 to 1; NaN if unknown.")),
      ready(scope.gauge("ready", "1 if the mirror's target is ready for promotion, else 0.")),
      promoted(scope.gauge("promoted", "1 if the mirror's target is promoted, else 0.")),
      late(scope.gauge("lateRecords", "Number of offsets that only the source of the promoted target has.")) {
}

MirrorMetrics::MirrorMetrics(const MetricScope& pipeline)
    : scope_(pipeline.child("mirror")),
      targets_(scope_.gauge("targets", "Number of the mirror's topics or tables.")),
      ready_(scope_.gauge("readyTargets", "Number of the mirror's targets that are ready for promotion.")),
      promoted_(scope_.gauge("promotedTargets", "Number of the mirror's targets that are promoted.")),
      late_(scope_.gauge("lateRecords",
                         "Number of offsets that only the sources of the mirror's promoted targets have.")),
      gaps_(
          scope_.gauge("gapRecords",
                       "Number of source offsets that expired before the mirror's first copy reached them.")),
      copied_groups_(
          scope_.gauge("copiedGroups", "Number of consumer groups whose offsets the mirror has copied.")),
      moved_groups_(scope_.gauge("movedGroups",
                                 "Number of the mirror's consumer groups that have moved to this cluster.")),
      split_groups_(scope_.gauge("groupsActiveOnBoth",
                                 "Number of the mirror's consumer groups that are active on both sides.")),
      failed_groups_(
          scope_.gauge("failedGroups", "Number of consumer groups whose offsets the mirror fails to copy.")),
      groups_failing_(scope_.gauge("groupsFailing",
                                   "1 if the mirror cannot copy the offsets of any consumer group, else 0.")),
      versions_(scope_.gauge("schemaVersions", "Number of schema versions that the mirror has imported.")),
      skipped_versions_(
          scope_.gauge("skippedSchemaVersions", "Number of schema versions that the mirror cannot import.")),
      schemas_failing_(scope_.gauge("schemasFailing",
                                    "1 if the mirror cannot follow the source's schema registry, else 0.")) {}

void MirrorMetrics::take(const model::PipelineStatus& status) {
  const auto totals = model::MirrorTotals::of(status);
  set_mirror_count(targets_, totals.targets);
  set_mirror_count(ready_, totals.ready);
  set_mirror_count(promoted_, totals.promoted);
  set_mirror_count(late_, totals.late_records);
  set_mirror_count(gaps_, totals.gap_records);
  const auto groups = status.report.mirror->groups.value_or(model::MirroredGroups());
  set_mirror_count(copied_groups_, groups.copied);
  set_mirror_count(moved_groups_, groups.moved);
  set_mirror_count(split_groups_, groups.active_on_both);
  set_mirror_count(failed_groups_, groups.failed);
  const auto schemas = status.report.mirror->schemas.value_or(model::MirroredSchemas());
  set_mirror_count(versions_, schemas.versions);
  set_mirror_count(skipped_versions_, schemas.skipped);
  const std::vector<model::PipelineIssue> issues = model::mirror_issues(status);
  set_mirror_count(groups_failing_,
                   std::ranges::count(issues, "ingest_groups_failing", &model::PipelineIssue::code));
  set_mirror_count(schemas_failing_,
                   std::ranges::count(issues, "ingest_schemas_failing", &model::PipelineIssue::code));
  take_targets(status);
}

void MirrorMetrics::take_targets(const model::PipelineStatus& status) {
  std::vector<const model::IngestTableReport*> chosen;
  for (const model::IngestTableReport& target : status.report.tables) {
    if (!target.table.empty()) chosen.push_back(&target);
  }
  if (chosen.size() > kMaxTargetsWithMetrics) {
    std::ranges::sort(chosen, {}, [](const model::IngestTableReport* target) {
      return std::pair(attention_rank(target), target);
    });
    chosen.resize(kMaxTargetsWithMetrics);
  }
  std::map<std::string, Target> current;
  for (const model::IngestTableReport* target : chosen) {
    if (auto known = by_target_.extract(target->table)) {
      current.insert(std::move(known));
    } else {
      const model::TablePath path = status.pipeline.target_path(target->table);
      current.try_emplace(target->table,
                          scope_.child("target", {{"database", path.database}, {"table", path.table}}));
    }
    const Target& series = current.at(target->table);
    const model::MirrorProgress& progress = *target->mirror;
    const std::optional<Millis> lag = model::lag_of(status, *target);
    series.lag.set(lag ? std::chrono::duration<double>(*lag).count() : kUnknownMirrorFigure);
    series.lag_records.set(progress.lag_records ? static_cast<double>(*progress.lag_records)
                                                : kUnknownMirrorFigure);
    series.copied.set(model::copied_share(*target).value_or(kUnknownMirrorFigure));
    series.ready.set(progress.ready ? 1 : 0);
    series.promoted.set(progress.promotion ? 1 : 0);
    set_mirror_count(series.late, model::offsets_in(model::late_ranges_of(*target)));
  }
  by_target_ = std::move(current);
}

}  // namespace strom::coordinator
