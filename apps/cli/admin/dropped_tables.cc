#include "cli/admin/dropped_tables.h"

#include <fmt/format.h>

#include "admin/drop_notices.h"
#include "admin/replacement_notices.h"
#include "cli/output/row_sink.h"
#include "cli/output/text_table.h"

namespace strom::app {

namespace {

struct DroppedArguments {
  ServerArguments server;
  std::string name;
  std::optional<int64_t> id;
  bool accept_loss = false;

  std::optional<model::TableId> table_id() const {
    return id ? std::optional(model::TableId(*id)) : std::nullopt;
  }
};

Json dropped_table_json(const client::DroppedTable& table) {
  const auto size = [](std::optional<int64_t> bytes) { return bytes ? Json(*bytes) : Json(); };
  return {{"database", table.path.database},
          {"table", table.path.table},
          {"id", table.id.value},
          {"dropped", json_of(table.dropped)},
          {"deadline", json_of(table.deadline.value_or(model::kNoTimestamp))},
          {"incomplete", table.incomplete},
          {"lake", table.has_lake},
          {"local_bytes", size(table.local_bytes)},
          {"remote_bytes", size(table.remote_bytes)}};
}

std::vector<std::string> dropped_table_cells(const client::DroppedTable& table) {
  const auto size = [](std::optional<int64_t> bytes) { return bytes ? std::to_string(*bytes) : "-"; };
  return {table.path.to_string(),
          std::to_string(table.id.value),
          time_text(table.dropped),
          table.deadline ? time_text(*table.deadline) + (table.incomplete ? " (incomplete)" : "") : "expired",
          size(table.local_bytes),
          size(table.remote_bytes),
          table.has_lake ? "yes" : "no"};
}

Status undrop(const DroppedArguments& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.name));
  const client::Undropped undropped = STROM_TRY(session.run([&](async::Deadline until) {
    return client::undrop_table(session.connection(), path, {arguments.table_id(), arguments.accept_loss},
                                until);
  }));
  fmt::print(stderr, "undropped table {} with ID {}, which was dropped at {}\n", path, undropped.table.id,
             time_text(undropped.table.dropped));
  for (const std::string& notice : admin::undrop_notices(undropped)) fmt::print(stderr, "note: {}\n", notice);
  return {};
}

Status purge(const DroppedArguments& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.name));
  Result<std::vector<client::Replacement>> kept = std::vector<client::Replacement>();
  if (!arguments.id) {
    kept = session.run(
        [&](async::Deadline until) { return client::purge_replacements(session.connection(), path, until); });
  }
  if (!kept.ok() && kept.code() != ErrorCode::kUnsupportedVersion) return kept.error();
  const bool had_partitions = kept.ok() && !kept->empty();
  if (had_partitions) fmt::print(stderr, "{}\n", admin::purge_notice(*kept));
  const auto purged = session.run([&](async::Deadline until) {
    return client::purge_table(session.connection(), path, arguments.table_id(), until);
  });
  if (!purged.ok())
    return had_partitions && purged.code() == ErrorCode::kTableNotExist ? Status() : purged.error();
  for (const client::DroppedTable& table : *purged)
    fmt::print(stderr, "purged table {} with ID {}\n", table.path, table.id);
  print_drop_notices({.tables = *purged}, true);
  return {};
}

CLI::App* add_dropped_command(CLI::App& group, std::string name, std::string what, std::string default_id,
                              DroppedArguments& arguments) {
  CLI::App* command = group.add_subcommand(std::move(name), std::move(what));
  add_table_argument(*command, arguments.name);
  command
      ->add_option(
          "--id", arguments.id,
          "ID of the dropped table, from `strom table list --dropped`. Default: " + std::move(default_id))
      ->check(CLI::NonNegativeNumber);
  add_server_options(*command, arguments.server);
  return command;
}

}  // namespace

void print_drop_notices(const client::DropOutcome& outcome, bool purge) {
  for (const std::string& notice : admin::drop_notices(outcome, purge, "`strom table undrop`"))
    fmt::print(stderr, "note: {}\n", notice);
}

Status print_dropped_tables(Output output, const std::string& database, Session& session) {
  const auto tables = STROM_TRY(session.run([&](async::Deadline until) {
    return client::list_dropped_tables(session.connection(),
                                       database.empty() ? std::nullopt : std::optional(database), until);
  }));
  if (output == Output::kJson) {
    Json entries = Json::array();
    for (const client::DroppedTable& table : tables) entries.push_back(dropped_table_json(table));
    return print_json(entries);
  }
  TextTable text({"table", "id", "dropped", "deadline", "local bytes", "remote bytes", "lake"});
  for (const client::DroppedTable& table : tables) text.add(dropped_table_cells(table));
  return write_out(stdout, text.take({false, true, false, false, true, true, false}));
}

std::pair<CLI::App*, Command> add_undrop_command(CLI::App& group) {
  auto arguments = std::make_shared<DroppedArguments>();
  CLI::App* command =
      add_dropped_command(group, "undrop", "Bring back a dropped table with its rows and offsets.",
                          "the latest drop of this name.", *arguments);
  command->add_flag("--accept-loss", arguments->accept_loss,
                    "Undrop the table even if acknowledged rows may be missing.");
  return with_session(command, arguments, undrop);
}

std::pair<CLI::App*, Command> add_purge_command(CLI::App& group) {
  auto arguments = std::make_shared<DroppedArguments>();
  CLI::App* command = add_dropped_command(
      group, "purge",
      "Permanently delete a dropped table's data and lake table, and what `undo` could bring back.",
      "all dropped tables and kept partitions of this name.", *arguments);
  return with_session(command, arguments, purge);
}

}  // namespace strom::app
