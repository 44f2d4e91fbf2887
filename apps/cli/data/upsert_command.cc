// strom upsert: rows of a file, or of standard input, into a table with a primary key: new ones, or new
// versions. strom delete: rows go by their keys.
#include <filesystem>

#include "cli/commands.h"
#include "cli/data/load_options.h"
#include "cli/session.h"
#include "client/table_keys.h"
#include "client/upsert_writer.h"
#include "load/evolve_table.h"
#include "load/load_file.h"
#include "text/key_text.h"

namespace strom::app {

using async::Deadline;
using client::UpsertWriter;

namespace {

struct Arguments {
  ServerArguments server;
  std::string table;
  load::FileArguments file;
  std::vector<std::string> paths;
  std::vector<std::string> columns;  // upsert
  std::vector<std::string> keys;     // delete
};

Result<model::TableInfo> keyed_table_of(Session& session, const std::string& name) {
  const auto path = STROM_TRY(parse_table(name));
  auto table = STROM_TRY(table_of(session, path));
  if (!table.has_primary_key()) {
    return make_error(ErrorCode::kNonPrimaryKeyTable,
                      "table {} has no primary key and is append-only: use `strom append`", path);
  }
  load::warn_of_mirrored_table(table, session);
  return table;
}

Status upsert(const Arguments& arguments, Session& session) {
  const auto file = STROM_TRY(load::InputSet::open(arguments.file, arguments.paths));
  const auto table = STROM_TRY(keyed_table_of(session, arguments.table));
  if (!arguments.file.evolve) return load::upsert_file(file, table, arguments.columns, session);
  const auto evolved = STROM_TRY(load::evolve_table(file, table, arguments.columns, session));
  if (!evolved) return {};
  return load::upsert_file(file, *evolved, arguments.columns, session);
}

// Rows of the table that have values in the key's columns only.
std::vector<format::RowValue> rows_of_keys(std::vector<format::RowValue> keys, const model::Schema& schema) {
  std::vector<format::RowValue> rows;
  for (format::RowValue& key : keys) {
    format::RowValue& row = rows.emplace_back();
    row.fields.resize(schema.columns().size());
    for (size_t i = 0; i < key.fields.size(); ++i) {
      row.fields[schema.index_of(schema.primary_key()[i]).value()] = std::move(key.fields[i]);
    }
  }
  return rows;
}

async::Task<Status> remove_all(UpsertWriter* writer, std::vector<format::RowValue> rows, Deadline deadline) {
  Status removed = co_await writer->remove_rows(std::move(rows), deadline);
  if (removed.ok()) removed = co_await writer->flush(deadline);
  co_await writer->close();
  co_return removed;
}

Status delete_keys(const Arguments& arguments, const model::TableInfo& table, Session& session) {
  const auto columns = STROM_TRY(client::TableKeys::whole(table)).columns();
  auto rows = rows_of_keys(STROM_TRY(text::parse_keys(arguments.keys, columns)), table.schema);
  auto writer = STROM_TRY(session.run(
      [&](Deadline until) { return UpsertWriter::open(session.connection(), table.path, {}, until); }));
  return session.run([&](Deadline until) { return remove_all(writer.get(), std::move(rows), until); });
}

Result<model::TableInfo> table_to_delete_from(Session& session, const std::string& name) {
  auto table = STROM_TRY(keyed_table_of(session, name));
  if (const auto warning = load::kept_row_warning(table)) fmt::print(stderr, "warning: {}\n", *warning);
  return table;
}

Status delete_rows(const Arguments& arguments, Session& session) {
  if (arguments.paths.empty() && !arguments.keys.empty()) {
    if (arguments.file.dry_run)
      return make_error(ErrorCode::kInvalidConfig, "--dry-run checks a file: use --file");
    if (std::error_code ignored; std::filesystem::is_regular_file(arguments.keys.front(), ignored))
      fmt::print(stderr,
                 "warning: the key is also the name of a file; use --file to delete the keys in it\n");
    return delete_keys(arguments, STROM_TRY(table_to_delete_from(session, arguments.table)), session);
  }
  const auto file = STROM_TRY(load::InputSet::open(arguments.file, arguments.paths));
  return load::delete_file(file, STROM_TRY(table_to_delete_from(session, arguments.table)), session);
}

}  // namespace

Command add_upsert_command(CLI::App& app) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* command =
      app.add_subcommand("upsert", "Insert or update the rows of files in a primary-key table.");
  add_table_argument(*command, arguments->table);
  add_path_arguments(*command, arguments->paths);
  add_list(*command, "--columns", arguments->columns,
           "Comma-separated list of columns for a partial update, including the primary key. Other "
           "columns keep their values.");
  add_file_options(*command, arguments->file, "those of --columns, or else the table's columns");
  add_evolve_option(*command, arguments->file);
  add_server_options(*command, arguments->server);
  return with_session(command, arguments, upsert).second;
}

Command add_delete_command(CLI::App& app) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* command = app.add_subcommand("delete", "Delete rows from a primary-key table.");
  add_table_argument(*command, arguments->table);
  CLI::Option* keys = command->add_option("KEY", arguments->keys,
                                          "Primary key. The values of a composite key are comma-separated.");
  const CLI::Option* file = add_repeated(*command, "--file", arguments->paths,
                                         "Files, directories or quoted globs with the keys to delete, or "
                                         "- for standard input. Other columns are ignored.");
  command->callback([command, file, keys, arguments] {
    if (file->count() > 0) arguments->paths = paths_of_option(*command, file, keys);
  });
  add_file_options(*command, arguments->file, "the primary key columns");
  add_server_options(*command, arguments->server);
  return with_session(command, arguments, delete_rows).second;
}

}  // namespace strom::app
