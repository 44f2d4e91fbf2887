// What a worker's report means to an operator.
#include <algorithm>
#include <array>

#include "model/mirror_status.h"
#include "model/pipeline_status.h"

namespace strom::model {

namespace {

// The first table of a report with some condition.
struct AffectedTables {
  const IngestTableReport* first = nullptr;
  std::string names = {};  // such as "table shop.orders and 2 more"
};

// A source that a mirror has refused may have no target.
std::string target_text(const Pipeline& pipeline, const IngestTableReport& table) {
  if (!pipeline.mirrors()) return fmt::format("{}.{}", pipeline.database, table.table);
  return table.table.empty() ? table.source : table.table;
}

AffectedTables affected_tables(const PipelineStatus& status, auto condition) {
  const auto first = std::ranges::find_if(status.report.tables, condition);
  if (first == status.report.tables.end()) return {};
  const auto more = std::ranges::count_if(status.report.tables, condition) - 1;
  return {&*first, fmt::format("table {}{}", target_text(status.pipeline, *first),
                               more > 0 ? fmt::format(" and {} more", more) : "")};
}

std::string running_pass_text(const PipelineReport& report) {
  for (const IngestTableReport& table : report.tables) {
    if (table.pass && table.pass->step != pass_step::kQueued)
      return fmt::format("; {} {}, {} rows so far", table.pass->step, table.table, table.pass->rows);
  }
  return {};
}

void add_pass_issues(const PipelineStatus& status, std::vector<PipelineIssue>& found) {
  const std::string& name = status.pipeline.name;
  if (const auto tables = affected_tables(status, &IngestTableReport::differs); tables.first != nullptr) {
    found.push_back({"ingest_table_differs",
                     fmt::format("pipeline {} has found differences in {}; {} has {}", name, tables.names,
                                 tables.first->table, to_string(*tables.first->last_pass)),
                     fmt::format("Run `strom ingest resync {} {}`. It deletes every row that the source "
                                 "lacks, even under --on-truncate keep.",
                                 name, tables.first->table)});
  }
  const auto in_pass = [](const IngestTableReport& table) {
    return table.state != IngestTableState::kStopped && !table.source_gone &&
           (table.pass || !table.unverified.empty());
  };
  if (const auto tables = affected_tables(status, in_pass); tables.first != nullptr) {
    found.push_back(
        {"ingest_verifying",
         fmt::format("pipeline {} is verifying {}{}", name, tables.names, running_pass_text(status.report)),
         "This ends by itself. A higher --repair-load speeds it up.", false});
  }
  if (const auto tables = affected_tables(status, &IngestTableReport::source_gone); tables.first != nullptr) {
    found.push_back(
        {"ingest_table_gone",
         fmt::format("pipeline {} keeps {}, whose source was dropped or renamed", name, tables.names),
         fmt::format("`strom ingest resync {} {}` removes it from the pipeline, and keeps its rows.", name,
                     tables.first->table),
         false});
  }
}

}  // namespace

std::string to_string(const PassFindings& findings) {
  return fmt::format("{} row{} missing, {} different, {} extra", findings.missing,
                     findings.missing == 1 ? "" : "s", findings.different, findings.extra);
}

bool IngestTableReport::differs() const {
  return state != IngestTableState::kStopped && !source_gone && last_pass && !last_pass->repaired &&
         !last_pass->equal();
}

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
  const bool topics = !pipeline.mirrors() && (pipeline.from.empty() || pipeline.from.starts_with("kafka:"));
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
  return fmt::format("table {} is stopped: {}", target_text(pipeline, *stopped), stopped->error);
}

// A table's error may quote a row, so it is left to the status, which checks the reader's permissions.
std::vector<PipelineIssue> PipelineStatus::issues() const {
  std::vector<PipelineIssue> found = pipeline.mirrors() ? mirror_issues(*this) : std::vector<PipelineIssue>();
  const size_t of_mirror = found.size();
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
  const auto is_stopped = [](const IngestTableReport& table) {
    return table.state == IngestTableState::kStopped;
  };
  if (const auto stopped = affected_tables(*this, is_stopped); stopped.first != nullptr) {
    found.push_back(
        {"ingest_table_stopped",
         fmt::format("pipeline {0} has stopped {1}; see `strom ingest status {0}`", name, stopped.names),
         pipeline.mirrors()
             ? "Apply the remedy that the status names. Nothing was deleted on either side."
             : "Apply the remedy that the status names. The source may retain its log until then."});
  }
  if (lagging && found.size() == of_mirror) {
    found.push_back(
        {"ingest_lagging",
         fmt::format("pipeline {} is {} s behind its source, more than strom.ingest.max-lag", name,
                     report.lag.value_or(Millis(0)).count() / 1000),
         "Check the load of the source and the coordinator, or split the tables among pipelines."});
  }
  if (!pipeline.mirrors()) add_pass_issues(*this, found);
  for (const SourceWarning& warning : report.warnings) {
    found.push_back({"ingest_source", fmt::format("pipeline {}: {}", name, warning.message), warning.remedy,
                     warning.urgent});
  }
  return found;
}

}  // namespace strom::model
