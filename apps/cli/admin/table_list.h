// What `strom table list` prints.
#pragma once

#include <string>
#include <vector>

#include "cli/output/listing.h"
#include "cli/session.h"
#include "model/table_path.h"

namespace strom::app {

// Returns the tables that the user may describe, in all databases.
Result<std::vector<model::TablePath>> visible_table_paths(Session& session);

// Prints the names of a database's tables. An empty `database` is the default one; a note on stderr then says
// if there are other databases.
Status print_table_names(Output output, const std::string& database, Session& session);

// Prints the tables of all databases with their type, rows and size. Fluss servers report only the names.
Status print_all_tables(Output output, Session& session);

}  // namespace strom::app
