// How `strom ingest create` and `alter` show what the check of a mirror has found.
#pragma once

#include "cli/output/listing.h"
#include "model/pipeline_status.h"

namespace strom::app {

// Prints the targets and the findings, and for a dry run the whole plan. Fails afterwards if a finding
// blocks. `document` has the members that every pipeline prints as JSON.
Status print_mirror_plan(const model::PipelineChange& change, const model::MirrorPlan& plan, Output output,
                         Json document);

}  // namespace strom::app
