// strom append: rows of a file, or of standard input, into a log table.
#include "client/append_writer.h"
#include "commands.h"
#include "row_file.h"
#include "session.h"

namespace strom::app {

using async::Deadline;
using client::AppendWriter;

namespace {

struct Arguments {
  ServerArguments server;
  std::string table;
  FileArguments file;
};

Status append(const Arguments& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.table));
  const auto file = STROM_TRY(RowFile::open(arguments.file));
  const auto table = STROM_TRY(table_of(session, path));
  if (table.has_primary_key()) {
    return make_error(ErrorCode::kInvalidTable, "table {} has a primary key: use `strom upsert`", path);
  }
  auto writer = STROM_TRY(
      session.run([&](Deadline until) { return AppendWriter::open(session.connection(), path, {}, until); }));
  const RowWriter rows{.write = [&](std::vector<format::RowValue> some,
                                    Deadline until) { return writer->append_rows(std::move(some), until); },
                       .flush = [&](Deadline until) { return writer->flush(until); },
                       .close = [&] { return writer->close(); },
                       .done = "appended",
                       .where = fmt::format("to {}", path)};
  return file->copy(writer->table().schema, {}, rows, session);
}

}  // namespace

Command add_append_command(CLI::App& app) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* command = app.add_subcommand("append", "Append the rows of a file to a log table.");
  add_table_argument(*command, arguments->table);
  command->add_option("FILE", arguments->file.file, "Input file. Reads standard input if omitted or -.");
  add_file_options(*command, arguments->file, "the table's columns");
  add_server_options(*command, arguments->server);
  return with_session(command, arguments, append).second;
}

}  // namespace strom::app
