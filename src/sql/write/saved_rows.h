// Saves a statement's staged rows as JSON Lines, before an overwrite without protection removes the rows that
// its query may have read. The call blocks; the engine's thread.
#pragma once

#include <string>

#include "sql/write/staged_rows.h"

namespace strom::sql {

// Returns the path of a new, fsynced file in TMPDIR that only this user can read. It has the plan's given
// columns.
Result<std::string> save_staged_rows(StagedRows& rows, const WritePlan& plan);

}  // namespace strom::sql
