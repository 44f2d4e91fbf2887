// What the status of a mirror means to an operator. The command line, health, metrics and the HTTP API share
// these figures. Values only; any thread. Usage: docs/reference/mirroring.md. Fluss has no counterpart.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/mirror_report.h"
#include "model/pipeline_status.h"

namespace strom::model {

// Returns the number of offsets, which also counts aborted records and transaction markers.
int64_t offsets_in(const std::vector<ShardRange>& ranges);
// Returns what the source got after the target's promotion.
const std::vector<ShardRange>& late_ranges_of(const IngestTableReport& target);

// It goes on growing while no worker reads the source.
std::optional<Millis> lag_of(const PipelineStatus& status, const IngestTableReport& target);
// Returns the share of the first copy that is done, which is 1 only at its end, or nothing if it is unknown.
std::optional<double> copied_share(const IngestTableReport& target);

struct MirrorTotals {
  int64_t targets = 0;
  int64_t ready = 0;
  int64_t promoted = 0;
  int64_t late_records = 0;
  int64_t gap_records = 0;

  static MirrorTotals of(const PipelineStatus& status);
};

// These return one line, without the error.
std::string to_string(const MirroredGroups& groups);
std::string to_string(const MirroredSchemas& schemas);

// Returns the issues that only a mirror has. They are part of PipelineStatus::issues().
std::vector<PipelineIssue> mirror_issues(const PipelineStatus& status);

}  // namespace strom::model
