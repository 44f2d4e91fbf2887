// What a worker's report means to an operator.
#include <algorithm>
#include <array>

#include "model/pipeline_status.h"

namespace strom::model {

std::string_view to_string(IngestTableState state) {
  constexpr std::array kNames = {"waiting", "copying", "catching_up", "streaming", "stopped"};
  return kNames[static_cast<size_t>(state)];
}

std::string_view to_string(PipelineState state) {
  constexpr std::array kNames = {"starting", "copying", "streaming", "retrying", "stopped", "paused"};
  return kNames[static_cast<size_t>(state)];
}

int64_t PipelineStatus::total(int64_t IngestTableReport::* count) const {
  uint64_t sum = 0;
  for (const IngestTableReport& table : report.tables) sum += static_cast<uint64_t>(table.*count);
  return static_cast<int64_t>(sum);
}

int64_t PipelineStatus::tables_in(IngestTableState state) const {
  return std::ranges::count(report.tables, state, &IngestTableReport::state);
}

PipelineState PipelineStatus::state() const {
  if (pipeline.paused) return PipelineState::kPaused;
  if (!report.error.empty()) return report.needs_user ? PipelineState::kStopped : PipelineState::kRetrying;
  if (!reported) return PipelineState::kStarting;
  using enum IngestTableState;
  if (tables_in(kStopped) > 0) return PipelineState::kStopped;
  // A topic without records waits for ever, and that is normal.
  const bool topics = pipeline.from.empty() || pipeline.from.starts_with("kafka:");
  const int64_t incomplete =
      tables_in(kCopying) + tables_in(kCatchingUp) + (topics ? 0 : tables_in(kWaiting));
  return incomplete > 0 ? PipelineState::kCopying : PipelineState::kStreaming;
}

std::string PipelineStatus::first_error() const {
  if (pipeline.paused) return pipeline.pause_reason;
  if (!report.error.empty()) return report.error;
  const auto stopped =
      std::ranges::find(report.tables, IngestTableState::kStopped, &IngestTableReport::state);
  if (stopped == report.tables.end()) return {};
  return fmt::format("table {}.{} is stopped: {}", pipeline.database, stopped->table, stopped->error);
}

// A table's error may quote a row, so it is left to the status, which checks the reader's permissions.
std::vector<PipelineIssue> PipelineStatus::issues() const {
  std::vector<PipelineIssue> found;
  const std::string& name = pipeline.name;
  if (pipeline.paused) {
    const std::string& reason = pipeline.pause_reason;
    found.push_back({"ingest_paused",
                     fmt::format("pipeline {} is paused: {}", name,
                                 reason.empty() ? "its source must keep its log meanwhile" : reason),
                     fmt::format("Run `strom ingest resume {0}` or `strom ingest drop {0}`.", name),
                     lagging || !reason.empty()});
    return found;
  }
  if (!report.error.empty()) {
    found.push_back({"ingest_failing", fmt::format("pipeline {} is failing: {}", name, report.error),
                     report.needs_user
                         ? fmt::format("Correct the cause, then run `strom ingest resume {}`.", name)
                         : "Correct the cause; the pipeline resumes by itself."});
  }
  const auto stopped =
      std::ranges::find(report.tables, IngestTableState::kStopped, &IngestTableReport::state);
  if (stopped != report.tables.end()) {
    const int64_t more = tables_in(IngestTableState::kStopped) - 1;
    found.push_back(
        {"ingest_table_stopped",
         fmt::format("pipeline {0} has stopped table {1}.{2}{3}; see `strom ingest status {0}`", name,
                     pipeline.database, stopped->table, more > 0 ? fmt::format(" and {} more", more) : ""),
         "Apply the remedy that the status names. The source may retain its log until then."});
  }
  if (lagging && found.empty()) {
    found.push_back(
        {"ingest_lagging",
         fmt::format("pipeline {} is {} s behind its source, more than strom.ingest.max-lag", name,
                     report.lag.value_or(Millis(0)).count() / 1000),
         "Check the load of the source and the coordinator, or split the tables among pipelines."});
  }
  for (const SourceWarning& warning : report.warnings) {
    found.push_back({"ingest_source", fmt::format("pipeline {}: {}", name, warning.message), warning.remedy,
                     warning.urgent});
  }
  return found;
}

}  // namespace strom::model
