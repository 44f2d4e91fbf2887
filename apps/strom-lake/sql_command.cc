// strom sql: SQL on embedded DuckDB.
#include <iostream>
#include <iterator>

#include <unistd.h>

#include "async/resource_limits.h"
#include "process/cache_expiry.h"
#include "query_source.h"
#include "scan/lake_pool.h"
#include "shell/terminal_signals.h"
#include "sql_shell.h"
#include "subcommands.h"

namespace strom::app {

namespace {

constexpr int64_t kPrefetchMemoryBytes = int64_t{128} << 20;

struct SqlArguments {
  ServerArguments server;
  LakeArguments lake;
  std::optional<std::string> sql;
  RowOutput output = RowOutput::kTable;
  bool output_given = false;
  std::string database = "fluss";
  std::optional<std::string> memory;
  std::string merge_memory = "64mb";
  bool no_lake = false;
  bool write = false;
};

Status run_sql(const SqlArguments& arguments, Session& session) {
  scan::Source source = STROM_TRY(query_source(session, arguments.server, arguments.lake));
  source.use_lake = !arguments.no_lake;
  source.merge_bytes =
      static_cast<size_t>(STROM_TRY(parse_size_option("--merge-memory", arguments.merge_memory)));
  const process::CacheSettings cache = STROM_TRY(lake_cache_settings(source.options));
  const process::CacheExpiry expiry(cache);
  source.lakes = std::make_shared<scan::LakePool>(
      lake::ReadCacheOptions{cache, kPrefetchMemoryBytes, async::read_resource_limits().cpu_cores,
                             source.warn},
      source.runtime.clock());
  sql::SqlOptions options{.database = arguments.database, .write = arguments.write};
  if (arguments.memory) {
    const int64_t limit = STROM_TRY(parse_size_option("--memory-limit", *arguments.memory));
    options.memory_bytes = limit;
    source.changed_key_bytes = static_cast<size_t>(limit) / 4;
  }
  const auto engine = STROM_TRY(sql::SqlEngine::open(source, options));
  const ScriptOptions script{
      .output = arguments.output, .box_on_terminal = !arguments.output_given, .write = arguments.write};
  if (arguments.sql) return run_sql_script(*engine, *arguments.sql, script);
  if (isatty(STDIN_FILENO) == 1) return run_sql_shell(*engine, script);
  return run_sql_script(*engine, std::string(std::istreambuf_iterator<char>(std::cin), {}), script);
}

}  // namespace

Command add_sql_command(CLI::App& app) {
  auto arguments = std::make_shared<SqlArguments>();
  CLI::App* command = app.add_subcommand("sql", "Query tables with SQL, or start an interactive shell.");
  command->add_option("SQL", arguments->sql,
                      "Statements in DuckDB's dialect. Default: standard input, or a shell on a terminal.");
  add_query_output_option(*command, arguments->output);
  command->add_option("--database", arguments->database, "Database of unqualified table names.")
      ->capture_default_str();
  command->add_option("--memory-limit", arguments->memory,
                      "Memory for joins, sorts and aggregations, such as 2gb; more spills to the temporary "
                      "directory. Default: 80% of the machine's.");
  command
      ->add_option(
          "--merge-memory", arguments->merge_memory,
          "Memory per thread for the changes of a primary-key bucket that are not in the lake yet; a "
          "bucket with more is read from its KV store.")
      ->capture_default_str();
  command->add_flag("--no-lake", arguments->no_lake, "Read only the rows that the servers hold.");
  command->add_flag("--write", arguments->write,
                    "Let CREATE, INSERT, UPDATE, DELETE, COPY, ALTER and DROP change the cluster's tables.");
  add_lake_options(*command, arguments->lake);
  add_server_options(*command, arguments->server);
  const Command run = with_session(command, arguments, run_sql).second;
  return [command, arguments, run] {
    arguments->output_given = command->count("--output") > 0;
    const int status = run();
    TerminalSignals::raise_deferred();
    return status;
  };
}

}  // namespace strom::app
