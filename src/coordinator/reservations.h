// Reservations: the garbage nodes that hold the IDs and directories of tables while they are restored from a
// backup copy. Pure. Format: docs/formats/backup.md. Fluss has no counterpart.
#pragma once

#include "coordinator/plan.h"

namespace strom::coordinator {

struct Reservations {
  std::optional<model::TableGarbage> own;  // It is absent if it is superseded, or about to expire.
  std::vector<model::TableGarbage> others;
};

// Returns the reservations for the name of `event`, whose attempt is the own one.
Reservations reservations_of(const State& state, const Settings& settings, const ReserveTable& event,
                             Timestamp now);

}  // namespace strom::coordinator
