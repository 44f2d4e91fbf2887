// strom: the command line.
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "cli/crash_report.h"
#include "cli/ingest/ingest_command.h"
#include "cli/lake_process.h"
#include "cli/stop_signals.h"
#include "cli/upload/upload_command.h"
#include "cli/usage_error.h"
#include "cli/version.h"
#include "load/input_file.h"
#include "strom/backup/commands.h"
#include "strom/commands.h"

// Read by jemalloc when the process starts: one arena for each processor instead of four. Free memory goes
// back to the system after 10 s and pieces of 8 MB and more at once, as by default: kept for longer, it comes
// on top of what requests and answers may have.
extern "C" const char* malloc_conf;
const char* malloc_conf = "percpu_arena:percpu";

int main(int argc, char** argv) {
  using namespace strom::app;
  end_process_1_on_stop_signals();
  report_fatal_signals();
  strom::load::set_arrow_fallback([] { return exec_strom_lake(own_command_line()); });
  CLI::App app{"Strom: a streaming storage server that speaks the Apache Fluss protocol.", "strom"};
  app.set_version_flag("--version", version_line("strom"));
  app.failure_message(usage_error_message);
  app.require_subcommand(0, 1);  // with 1, a command that there is none of is reported as missing
  std::vector<std::pair<std::string, Command>> commands{
      {"server", add_server_command(app)},
      {"coordinator", add_coordinator_command(app)},
      {"tablet", add_tablet_command(app)},
      {"config", add_config_command(app)},
      {"cluster", add_cluster_command(app)},
      {"backup", add_backup_command(app)},
      {"doctor", add_doctor_command(app)},
      {"demo", add_demo_command(app)},
      {"database", add_database_command(app)},
      {"table", with_table_restore(app, add_table_command(app))},
      {"partition", add_partition_command(app)},
      {"user", add_user_command(app)},
      {"group", add_group_command(app)},
      {"transaction", add_transaction_command(app)},
      {"statement", add_statement_command(app)},
      {"acl", add_acl_command(app)},
      {"lake", add_lake_command(app)},
      {"ingest", add_ingest_command(app)},
      {"append", add_append_command(app)},
      {"upsert", add_upsert_command(app)},
      {"delete", add_delete_command(app)},
      {"produce", add_strom_lake_command(app, "produce", "Append one record to a Kafka topic.")},
      {"http-upload", add_upload_command(app)},
      {"lookup", add_lookup_command(app)},
      {"scan", add_scan_command(app)},
      {"sql", add_strom_lake_command(app, "sql", "Query tables with SQL, or start an interactive shell.")},
      {"flight", add_strom_lake_command(app, "flight", "Serve SQL over Arrow Flight SQL.")},
      {"proxy", add_proxy_command(app)},
      {"bench", add_bench_command(app)},
      {"dump", add_dump_command(app)},
      {"metadata", add_metadata_command(app)},
      {"migrate", add_migrate_command(app)},
      {"tier",
       add_strom_lake_command(app, "tier", "Run a worker that tiers lake tables into Paimon or Iceberg.")},
      {"completion", add_completion_command(app)},
      {"version", add_version_command(app)}};
  CLI11_PARSE(app, argc, argv);
  for (auto& [name, command] : commands) {
    if (app.got_subcommand(name)) return command();
  }
  fmt::print(stderr, "{}", app.help());
  return 1;
}
