// strom-lake: the commands that need Arrow and Parquet. Users reach them through `strom`.
#include <cstdlib>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "arrow_input.h"
#include "cli/crash_report.h"
#include "cli/stop_signals.h"
#include "cli/upload/upload_command.h"
#include "cli/usage_error.h"
#include "cli/version.h"
#include "columnar/batch.h"
#include "subcommands.h"

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape): reported as a crash
  using namespace strom::app;
  end_process_1_on_stop_signals();
  report_fatal_signals();
  // One allocator, jemalloc, rather than Arrow's own beside it.
  setenv("ARROW_DEFAULT_MEMORY_POOL", "system", 0);
  strom::load::set_arrow_readers(arrow_input_readers());
  CLI::App app{"Strom's lakehouse commands.", "strom"};
  app.set_version_flag("--version", version_line("strom-lake"));
  app.failure_message(usage_error_message);
  app.require_subcommand(0, 1);
  const std::vector<std::pair<std::string, Command>> commands{
      {"backup", add_backup_copy_command(app)},
      {"bucket-rows", add_bucket_rows_command(app)},
      {"catalog", add_catalog_command(app)},
      {"check-schema", add_check_schema_command(app)},
      {"convert-records", add_convert_records_command(app)},
      {"ingest-check", add_ingest_check_command(app)},
      {"ingest-drop", add_ingest_drop_command(app)},
      {"ingest-paused", add_ingest_paused_command(app)},
      {"ingest-worker", add_ingest_worker_command(app)},
      {"inspect", add_inspect_command(app)},
      {"lake", add_repair_command(app)},
      {"rebase", add_rebase_command(app)},
      {"tier", add_tier_command(app)},
      {"append", add_append_command(app)},
      {"upsert", add_upsert_command(app)},
      {"delete", add_delete_command(app)},
      {"produce", add_produce_command(app)},
      {"http-upload", add_upload_command(app)},
      {"table", add_table_command(app)},
      {"flight", add_flight_command(app)},
      {"query", add_query_command(app)},
      {"scan", add_union_scan_command(app)},
      {"sql", add_sql_command(app)},
      {"historical-lookup", add_lake_lookup_command(app)},
  };
  CLI11_PARSE(app, argc, argv);
  if (const strom::Status ready = strom::columnar::initialize_arrow(); !ready.ok()) {
    fmt::print(stderr, "strom-lake: cannot initialize Arrow: {}\n", ready.error().message);
    return 1;
  }
  for (const auto& [name, command] : commands) {
    if (app.got_subcommand(name)) return command();
  }
  fmt::print(stderr, "{}", app.help());
  return 1;
}
