// strom append: rows of a file, or of standard input, into a log table.
#include "cli/commands.h"
#include "cli/data/load_options.h"
#include "cli/session.h"
#include "load/evolve_table.h"
#include "load/load_file.h"

namespace strom::app {

namespace {

struct Arguments {
  ServerArguments server;
  std::string table;
  load::FileArguments file;
  std::vector<std::string> paths;
  std::vector<std::string> columns;
};

Status append(const Arguments& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.table));
  const auto file = STROM_TRY(load::InputSet::open(arguments.file, arguments.paths));
  const auto table = STROM_TRY(table_of(session, path));
  if (table.has_primary_key()) {
    return make_error(ErrorCode::kInvalidTable, "table {} has a primary key: use `strom upsert`", path);
  }
  load::warn_of_mirrored_table(table, session);
  if (!arguments.file.evolve) return load::append_file(file, table, arguments.columns, session);
  const auto evolved = STROM_TRY(load::evolve_table(file, table, arguments.columns, session));
  if (!evolved) return {};
  return load::append_file(file, *evolved, arguments.columns, session);
}

}  // namespace

Command add_append_command(CLI::App& app) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* command = app.add_subcommand("append", "Append the rows of files to a log table.");
  add_table_argument(*command, arguments->table);
  add_path_arguments(*command, arguments->paths);
  add_list(*command, "--columns", arguments->columns,
           "Comma-separated list of the columns to read. The file's others are ignored, and the "
           "table's others become null.");
  add_file_options(*command, arguments->file, "those of --columns, or else the table's columns");
  add_evolve_option(*command, arguments->file);
  add_server_options(*command, arguments->server);
  return with_session(command, arguments, append).second;
}

}  // namespace strom::app
