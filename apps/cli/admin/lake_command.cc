// strom lake: status, sync, and the handover of snapshots and repair.
#include "cli/admin/lake_commands.h"
#include "cli/admin/lake_snippets.h"
#include "cli/commands.h"
#include "cli/lake_process.h"

namespace strom::app {

namespace {

struct LakeArguments {
  ServerArguments server;
  Output output = Output::kTable;
  std::string table;
  std::string engine;
  std::string catalog_url;
};

Status run_lake_status(const LakeArguments& arguments, Session& session) {
  std::optional<model::TablePath> path;
  if (!arguments.table.empty()) path = STROM_TRY(parse_table(arguments.table));
  if (!arguments.catalog_url.empty()) STROM_TRY(admin::parse_catalog_url(arguments.catalog_url));
  if (!path || arguments.engine.empty())
    return print_lake_status(session, path, arguments.catalog_url, arguments.output);
  return print_engine_snippet(STROM_TRY(read_lake_engines(session, *path, arguments.catalog_url)),
                              arguments.engine);
}

Status run_lake_sync(const LakeArguments& arguments, Session& session) {
  return sync_lake_table(session, STROM_TRY(parse_table(arguments.table)), arguments.output);
}

}  // namespace

Command add_lake_command(CLI::App& app) {
  auto arguments = std::make_shared<LakeArguments>();
  CLI::App* group = app.add_subcommand(
      "lake",
      "Show the tiering status of lake tables, tier them on demand, list their snapshots, and repair them.");
  group->require_subcommand(1);
  CLI::App* status =
      group->add_subcommand("status", "Show each lake table's state, snapshot, lag and last error.");
  CLI::Option* table = status->add_option(
      "TABLE", arguments->table, "Show only this table, in more detail and with snippets for other engines.");
  status
      ->add_option("--catalog-url", arguments->catalog_url,
                   "URL of the Iceberg catalog in the snippets, such as a load balancer's. The default is "
                   "the coordinator's.")
      ->needs(table);
  CLI::App* sync = group->add_subcommand(
      "sync",
      "Tier a table now, and wait until the lake has all rows that were written before this command.");
  add_table_argument(*sync, arguments->table);
  for (CLI::App* command : {status, sync}) {
    add_server_options(*command, arguments->server);
    add_output_option(*command, arguments->output);
  }
  status
      ->add_option(
          "--engine", arguments->engine,
          "Print only the snippet for this engine: duckdb, pyiceberg, pypaimon, spark or clickhouse.")
      ->needs(table)
      ->excludes("--output");
  const auto handed_over = [group](const char* name, const char* description) {
    CLI::App* command = group->add_subcommand(name, description)->prefix_command();
    command->set_help_flag();
    return std::pair<CLI::App*, Command>(command, [command] {
      return run_command(*command, [] { return Status(exec_strom_lake(own_command_line())); });
    });
  };
  return choose(
      {with_session(status, arguments, run_lake_status), with_session(sync, arguments, run_lake_sync),
       handed_over("snapshots", kLakeSnapshotsDescription), handed_over("repair", kLakeRepairDescription)});
}

}  // namespace strom::app
