// The coordinator's check of the tables that a pipeline is going to create. Lives on: the coordinator's loop.
#pragma once

#include "coordinator/coordinator.h"
#include "model/pipeline.h"

namespace strom::coordinator {

// Plans the creation of each table that has a descriptor, and returns all refusals as one kInvalidConfig. It
// removes the descriptors, which clients do not need.
Status check_planned_targets(const Coordinator& coordinator, const model::Pipeline& pipeline,
                             std::vector<model::PlannedTable>& plan);

}  // namespace strom::coordinator
