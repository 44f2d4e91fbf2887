// How `strom ingest create --dry-run` and `alter --dry-run` show the plan for each table of a database.
#pragma once

#include "cli/output/listing.h"
#include "model/pipeline.h"

namespace strom::app {

Json table_plan_json(const std::vector<model::PlannedTable>& plan);
// Prints nothing for an empty plan.
void print_table_plan(const std::vector<model::PlannedTable>& plan);

}  // namespace strom::app
