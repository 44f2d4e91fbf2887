// Keeps users from the changes that would break a mirror, and a mirror from changing a table that was
// promoted. Pure. Rationale: docs/decisions/0112-mirrored-tables.md. Fluss has no counterpart.
#pragma once

#include "coordinator/event.h"

namespace strom::coordinator {

// Returns the error of model::check_mirror_writer() for an event that changes the rows, columns, buckets or
// partitions of a table that its sender may not write. It leaves a user's CreatePartition to the caller,
// since auto-partitioning sends the same event.
Status check_mirror_guard(const State& state, const Event& event);

}  // namespace strom::coordinator
