// --evolve: adds and retypes a table's columns so that an input fits. One thread. Written down in
// docs/formats/input-files.md.
#pragma once

#include "admin/session.h"
#include "load/input_set.h"

namespace strom::load {

// Changes nothing unless all rows fit afterwards, or may be skipped. Prints the changes to standard error,
// and returns the table to load. Returns nothing after a dry run that needs changes, since it has checked the
// rows. `columns`, if not empty, are the only ones to read.
Result<std::optional<model::TableInfo>> evolve_table(const InputSet& input, const model::TableInfo& table,
                                                     const std::vector<std::string>& columns,
                                                     admin::Session& session);

}  // namespace strom::load
