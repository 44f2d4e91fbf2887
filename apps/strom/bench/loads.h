// The loads of `strom bench`: one file and one subcommand each.
#pragma once

#include "strom/commands.h"

namespace strom::app::bench {

using Subcommand = std::pair<CLI::App*, Command>;

// Log tables.
Subcommand add_append(CLI::App& bench);
Subcommand add_scan(CLI::App& bench);  // of primary-key tables, too
Subcommand add_latency(CLI::App& bench);
// Primary-key tables.
Subcommand add_put(CLI::App& bench);
Subcommand add_lookup(CLI::App& bench);
Subcommand add_mixed(CLI::App& bench);
// Servers.
Subcommand add_connections(CLI::App& bench);
Subcommand add_buckets(CLI::App& bench);
Subcommand add_start(CLI::App& bench);
Subcommand add_recover(CLI::App& bench);

}  // namespace strom::app::bench
