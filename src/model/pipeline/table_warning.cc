// What a worker's report means to the reader of one table.
#include "model/mirror_status.h"
#include "model/pipeline_status.h"

namespace strom::model {

namespace {

// Returns what follows the table's name in the warning.
std::string table_trouble(const PipelineStatus& status, const IngestTableReport& table) {
  using enum IngestTableState;
  if (table.mirror->promotion) return {};
  if (table.state == kStopped) return "may be stale or incomplete: its pipeline has stopped it";
  if (table.source_gone) return "no longer changes: its source table was dropped or renamed";
  if (status.pipeline.paused) return "may be stale or incomplete: its pipeline is paused";
  if (!status.report.error_of(table).empty()) return "may be stale or incomplete: its pipeline is failing";
  if (!table.unverified.empty())
    return "is unverified: it may differ from its source until a comparison ends";
  if (table.state == kCopying || table.state == kCatchingUp)
    return "is incomplete: its copy has not finished";
  if (table.state == kWaiting && (status.pipeline.mirrors() || !status.pipeline.reads_topics()))
    return "may be stale or incomplete: its pipeline has not started it yet";
  if (table.differs()) return "differs from its source: " + to_string(*table.last_pass);
  if (status.pipeline.mirrors()) {
    const int64_t seconds = lag_of(status, table).value_or(Millis(0)).count() / 1000;
    return status.lagging && seconds > 0 ? fmt::format("may be stale: it is {} s behind its source", seconds)
                                         : "";
  }
  const Millis lag = (status.reported && table.lag ? table.lag : status.report.lag).value_or(Millis(0));
  // A table that keeps up learns of that only every few seconds.
  const Millis notable = std::min(status.report.lag.value_or(Millis(0)) / 2, Millis(10'000));
  if (status.lagging && lag > notable)
    return fmt::format("may be stale: its pipeline is {} s behind", lag.count() / 1000);
  for (const std::string& note : table.notes) {
    if (note.starts_with("withheld_column:"))
      return "is incomplete: columns that may be excluded ones are null or absent";
  }
  return {};
}

}  // namespace

std::string PipelineStatus::reader_warning(const IngestTableReport& table) const {
  const std::string trouble = table_trouble(*this, table);
  if (trouble.empty()) return {};
  return fmt::format("table {} {}; see `strom ingest status {}`", pipeline.target_path(table.table), trouble,
                     pipeline.name);
}

}  // namespace strom::model
