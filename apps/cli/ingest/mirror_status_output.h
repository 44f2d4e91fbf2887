// What `strom ingest status` adds for a mirror. Names and errors come from the source, so text output escapes
// them.
#pragma once

#include "cli/output/report.h"
#include "model/pipeline_status.h"

namespace strom::app {

// These return the members `mirror` of the JSON document, which are null for any other pipeline.
Json mirror_status_json(const model::PipelineStatus& status);
Json mirror_target_json(const model::PipelineStatus& status, const model::IngestTableReport& target);

// Adds the totals as facts, and then the list of targets.
void report_mirror_targets(const model::PipelineStatus& status, Report& report);
// Prints a line for each target or group that is not ready, is promoted, or needs attention.
void print_mirror_remarks(const model::PipelineStatus& status);

}  // namespace strom::app
