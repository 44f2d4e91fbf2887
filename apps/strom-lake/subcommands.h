// The subcommands of strom-lake, one file each. Each function adds its command to the command line and
// returns what runs it.
#pragma once

#include "cli/commands.h"

namespace strom::app {

Command add_backup_copy_command(CLI::App& app);
Command add_bucket_rows_command(CLI::App& app);
Command add_catalog_command(CLI::App& app);
Command add_check_schema_command(CLI::App& app);
Command add_convert_records_command(CLI::App& app);
Command add_flight_command(CLI::App& app);
Command add_ingest_check_command(CLI::App& app);
Command add_ingest_drop_command(CLI::App& app);
Command add_ingest_paused_command(CLI::App& app);
Command add_ingest_worker_command(CLI::App& app);
Command add_inspect_command(CLI::App& app);
Command add_lake_lookup_command(CLI::App& app);
// Adds `snapshots` to the group `lake`.
std::pair<CLI::App*, Command> add_lake_snapshots_command(CLI::App& group);
Command add_produce_command(CLI::App& app);
Command add_query_command(CLI::App& app);
Command add_rebase_command(CLI::App& app);
Command add_repair_command(CLI::App& app);
Command add_sql_command(CLI::App& app);
Command add_union_scan_command(CLI::App& app);
Command add_tier_command(CLI::App& app);

}  // namespace strom::app
