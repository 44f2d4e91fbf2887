// What `strom table` and `strom database` do with dropped tables. Written down in docs/guides/tables.md.
#pragma once

#include "cli/output/listing.h"
#include "cli/session.h"
#include "client/dropped_tables.h"

namespace strom::app {

// Says on standard error for how long the drop can be undone, or that it cannot.
void print_drop_notices(const client::DropOutcome& outcome, bool purge);
// Lists those of all databases if `database` is empty.
Status print_dropped_tables(Output output, const std::string& database, Session& session);

// These return the subcommands `undrop` and `purge` of `group`, for choose().
std::pair<CLI::App*, Command> add_undrop_command(CLI::App& group);
std::pair<CLI::App*, Command> add_purge_command(CLI::App& group);

}  // namespace strom::app
