// Where a log begins for its readers while it keeps older records for an undo. Lives on: the replica's loop.
// Rationale: docs/decisions/0090-undrop.md.
#pragma once

#include "model/ids.h"

namespace strom::replica {

class Replica;

// Returns `truncated`, or the end of the segments that retention would have deleted but for an undo, if that
// is later. It knows the remote segments only once the replica has read its manifest.
model::Offset visible_start(Replica& replica, model::Offset truncated);

}  // namespace strom::replica
