// strom partition: list, create, drop.

#include "admin/replacement_notices.h"
#include "cli/commands.h"
#include "cli/output/listing.h"
#include "cli/session.h"
#include "client/truncation.h"

namespace strom::app {

using client::Admin;

namespace {

struct Arguments {
  ServerArguments server;
  Output output = Output::kTable;
  std::string table;
  std::vector<std::string> values;  // key=value
  bool ignore = false;              // --if-exists, --if-not-exists
  bool purge = false;
};

Status list(const Arguments& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.table));
  const auto filter = STROM_TRY(parse_partition(arguments.values));
  const auto partitions = STROM_TRY(session.ask(&Admin::list_partitions, path, filter));
  if (arguments.output == Output::kTable) {
    std::vector<std::string> names;
    for (const auto& info : partitions) names.push_back(info.partition.qualified_name());
    return print_names(Output::kTable, names);
  }
  Json json = Json::array();
  for (const auto& info : partitions) {
    Json values = Json::object();
    for (const auto& [key, value] : info.partition.spec().entries) values[key] = value;
    json.push_back({{"id", info.id.value}, {"name", info.partition.name()}, {"values", std::move(values)}});
    if (info.bucket_count) json.back()["bucket_count"] = *info.bucket_count;
  }
  return print_json(json);
}

Status create(const Arguments& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.table));
  const auto spec = STROM_TRY(parse_partition(arguments.values));
  const auto if_exists = arguments.ignore ? client::IfExists::kIgnore : client::IfExists::kFail;
  return session.ask(&Admin::create_partition, path, spec, if_exists);
}

Status purge(const Arguments& arguments, Session& session, const model::TableInfo& table,
             const model::PartitionSpec& spec) {
  client::Connection& connection = session.connection();
  const client::PartitionPurge purged = STROM_TRY(session.run([&](async::Deadline) {
    return client::purge_partition(connection, table, spec,
                                   async::Deadline::after(connection.loop(), client::kRemovalTimeout));
  }));
  if (purged.dropped || purged.lake_rows > 0 || arguments.ignore) return {};
  fmt::print(stderr, "warning: neither the servers nor the lake have partition {} of {}\n", spec.to_string(),
             table.path);
  return {};
}

Status drop(const Arguments& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.table));
  const auto spec = STROM_TRY(parse_partition(arguments.values));
  const auto if_missing = arguments.ignore ? client::IfMissing::kIgnore : client::IfMissing::kFail;
  const auto table = session.ask(&Admin::table, path);
  if (arguments.purge && !table.ok()) return table.error();
  if (arguments.purge && table->options.lake_enabled) return purge(arguments, session, *table, spec);
  const auto outcome = session.run([&](async::Deadline until) {
    return client::drop_partition(session.connection(), path, spec, {if_missing, arguments.purge}, until);
  });
  if (outcome.ok() && !outcome->warning.empty()) fmt::print(stderr, "warning: {}\n", outcome->warning);
  if (outcome.ok() && outcome->removed)
    fmt::print(stderr, "note: {}\n", admin::replacement_notice(*outcome->removed));
  Status dropped = outcome.ok() ? Status() : Status(outcome.error());
  if (!table.ok() || (!dropped.ok() && dropped.code() != ErrorCode::kPartitionNotExists)) return dropped;
  const auto warning = session.run([&](async::Deadline until) {
    return client::kept_rows_warning(session.connection(), *table, "repeat the command with --purge", until);
  });
  if (warning) fmt::print(stderr, "warning: {}\n", *warning);
  return dropped;
}

CLI::App* add(CLI::App& group, std::string name, std::string what, std::string values, Arguments& arguments) {
  CLI::App* command = group.add_subcommand(name, std::move(what));
  add_table_argument(*command, arguments.table);
  command->add_option("PARTITION", arguments.values, std::move(values))
      ->type_name("KEY=VALUE")
      ->required(name != "list");
  add_server_options(*command, arguments.server);
  return command;
}

}  // namespace

Command add_partition_command(CLI::App& app) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* group = app.add_subcommand("partition", "List, create and drop partitions of a table.");
  group->require_subcommand(1);
  const std::string all = "A value for each partition key of the table.";
  CLI::App* list_app = add(*group, "list", "List a table's partitions.",
                           "List only partitions with these key values.", *arguments);
  add_output_option(*list_app, arguments->output);
  CLI::App* create_app = add(*group, "create", "Create a partition.", all, *arguments);
  create_app->add_flag("--if-not-exists", arguments->ignore, "Succeed if the partition already exists.");
  CLI::App* drop_app =
      add(*group, "drop", "Drop a partition from the servers. `strom table undo` brings it back.", all,
          *arguments);
  drop_app->add_flag("--if-exists", arguments->ignore, "Succeed if the partition does not exist.");
  drop_app->add_flag(
      "--purge", arguments->purge,
      "Delete the partition's rows permanently, also from the lake, even if it was dropped earlier.");

  return choose({with_session(list_app, arguments, list), with_session(create_app, arguments, create),
                 with_session(drop_app, arguments, drop)});
}

}  // namespace strom::app
