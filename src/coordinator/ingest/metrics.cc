#include "coordinator/ingest/metrics.h"

#include <algorithm>
#include <limits>

namespace strom::coordinator {

PipelineMetrics::PipelineMetrics(const MetricScope& scope)
    : lag_(
          scope.gauge("lagSeconds", "Age of the oldest source change that has not arrived; NaN if unknown.")),
      lag_records_(scope.gauge("lagRecords", "Number of unread records in the pipeline's topics.")),
      lagging_(scope.gauge("lagging", "1 if the pipeline's lag exceeds strom.ingest.max-lag, else 0.")),
      retained_(scope.gauge("retainedBytes", "Size of the log that the source keeps for the pipeline.")),
      failing_(scope.gauge("failing", "1 if an error keeps the whole pipeline from advancing, else 0.")),
      paused_(scope.gauge("paused", "1 if the pipeline is paused, else 0.")),
      stopped_tables_(
          scope.gauge("stoppedTables", "Number of the pipeline's tables that an error has stopped.")),
      copying_tables_(scope.gauge("copyingTables", "Number of the pipeline's tables that are being copied.")),
      copied_(scope.gauge("copiedRows", "Number of rows that the pipeline's initial copies have written.")),
      changes_(scope.gauge("changes",
                           "Number of changes that the pipeline has written. A new worker may reset it.")),
      dead_letters_(scope.gauge("deadLetters",
                                "Number of records sent to dead-letter tables. A new worker may reset it.")),
      nulled_(
          scope.gauge("nulledValues",
                      "Number of values that --on-bad-value replaced by null. A new worker may reset it.")),
      failures_(scope.gauge("workerFailures",
                            "Number of the pipeline's workers that crashed or hung under this coordinator.")),
      unverified_tables_(scope.gauge(
          "unverifiedTables", "Number of the pipeline's tables that are in doubt until a comparison ends.")),
      differing_tables_(scope.gauge(
          "differingTables", "Number of the pipeline's tables with differences that were not repaired.")),
      repaired_(
          scope.gauge("repairedRows", "Number of rows that the pipeline's repairs have written or deleted.")),
      scope_(scope) {}

void PipelineMetrics::take(const model::PipelineStatus& status) {
  using Table = model::IngestTableReport;
  const auto set = [](const Gauge& gauge, int64_t value) { gauge.set(static_cast<double>(value)); };
  const model::PipelineReport& report = status.report;
  lag_.set(report.lag ? std::chrono::duration<double>(*report.lag).count()
                      : std::numeric_limits<double>::quiet_NaN());
  set(lag_records_, report.lag_records.value_or(0));
  set(lagging_, status.lagging ? 1 : 0);
  set(retained_, report.retained_bytes.value_or(0));
  set(failing_, report.error.empty() && status.pipeline.pause_reason.empty() ? 0 : 1);
  set(paused_, status.pipeline.paused ? 1 : 0);
  set(stopped_tables_, status.tables_in(model::IngestTableState::kStopped));
  set(copying_tables_, status.tables_in(model::IngestTableState::kCopying));
  set(copied_, status.total(&Table::copied_rows));
  set(changes_, status.total(&Table::changes));
  set(dead_letters_, status.total(&Table::dead_letters));
  set(nulled_, status.total(&Table::nulled_values));
  set(failures_, status.worker_failures);
  set(unverified_tables_,
      std::ranges::count_if(report.tables, [](const Table& table) { return !table.unverified.empty(); }));
  set(differing_tables_, std::ranges::count_if(report.tables, &Table::differs));
  set(repaired_, status.total(&Table::repaired_rows));
  if (status.pipeline.mirrors() && !mirror_) mirror_.emplace(scope_);
  if (mirror_) mirror_->take(status);
}

}  // namespace strom::coordinator
