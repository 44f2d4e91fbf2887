// strom database: list, info, create, alter, drop.
#include <fmt/format.h>

#include "base/display_text.h"
#include "cli/admin/dropped_tables.h"
#include "cli/commands.h"
#include "cli/output/listing.h"
#include "cli/output/row_sink.h"
#include "cli/session.h"

namespace strom::app {

using client::Admin;

namespace {

struct Arguments {
  ServerArguments server;
  Output output = Output::kTable;
  std::string name;
  std::string comment;
  std::vector<std::string> set;
  std::vector<std::string> unset;
  bool ignore = false;  // --if-exists, --if-not-exists
  bool cascade = false;
  bool purge = false;
};

Status list(const Arguments& arguments, Session& session) {
  auto names = STROM_TRY(session.ask(&Admin::list_databases));
  return print_names(arguments.output, names);
}

Status info(const Arguments& arguments, Session& session) {
  const std::string& name = arguments.name;
  const auto database = STROM_TRY(session.ask(&Admin::database, name));
  const auto tables = STROM_TRY(session.ask(&Admin::list_tables, name));
  const auto& descriptor = database.descriptor;
  if (arguments.output == Output::kJson) {
    return print_json({{"name", name},
                       {"comment", descriptor.comment ? Json(*descriptor.comment) : Json()},
                       {"properties", json_of(descriptor.custom_properties)},
                       {"created", time_text(database.created)},
                       {"modified", time_text(database.modified)},
                       {"tables", tables}});
  }
  std::string text = fmt::format("database    {}\n", name);
  if (descriptor.comment) text += fmt::format("comment     {}\n", printable(*descriptor.comment));
  text += fmt::format("created     {}\nmodified    {}\ntables      {}\n", time_text(database.created),
                      time_text(database.modified), tables.size());
  for (const auto& [key, value] : descriptor.custom_properties)
    text += fmt::format("property    {}={}\n", printable(key), printable(value));
  return write_out(stdout, text);
}

Status create(const Arguments& arguments, Session& session) {
  model::DatabaseDescriptor descriptor;
  if (!arguments.comment.empty()) descriptor.comment = arguments.comment;
  for (const std::string& text : arguments.set) {
    const auto [key, value] = STROM_TRY(parse_setting(text));
    descriptor.custom_properties.set(key, value);
  }
  const auto if_exists = arguments.ignore ? client::IfExists::kIgnore : client::IfExists::kFail;
  return session.ask(&Admin::create_database, arguments.name, descriptor, if_exists);
}

Status alter(const Arguments& arguments, bool has_comment, Session& session) {
  const auto changes = STROM_TRY(parse_changes(arguments.set, arguments.unset));
  std::optional<std::string> comment;
  if (has_comment) comment = arguments.comment;
  if (changes.empty() && !comment) {
    return make_error(ErrorCode::kInvalidConfig, "nothing to change: specify --set, --unset or --comment");
  }
  return session.ask(&Admin::alter_database, arguments.name, changes, comment);
}

Status drop(const Arguments& arguments, Session& session) {
  const client::DropOptions options{
      .if_missing = arguments.ignore ? client::IfMissing::kIgnore : client::IfMissing::kFail,
      .purge = arguments.purge};
  const client::DropOutcome outcome = STROM_TRY(session.run([&](async::Deadline until) {
    return client::drop_database(session.connection(), arguments.name, arguments.cascade, options, until);
  }));
  if (arguments.cascade) print_drop_notices(outcome, arguments.purge);
  return {};
}

CLI::App* add(CLI::App& group, std::string name, std::string what, Arguments& arguments) {
  CLI::App* command = group.add_subcommand(name, std::move(what));
  if (name != "list") command->add_option("NAME", arguments.name, "Name of the database.")->required();
  add_server_options(*command, arguments.server);
  return command;
}

}  // namespace

Command add_database_command(CLI::App& app) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* group = app.add_subcommand("database", "List, show, create, alter and drop databases.");
  group->require_subcommand(1);
  CLI::App* list_app = add(*group, "list", "List all databases.", *arguments);
  CLI::App* info_app =
      add(*group, "info", "Show a database's comment, properties and table count.", *arguments);
  info_app->alias("describe");
  for (CLI::App* command : {list_app, info_app}) add_output_option(*command, arguments->output);
  CLI::App* create_app = add(*group, "create", "Create a database.", *arguments);
  create_app->add_option("--comment", arguments->comment, "Description of the database.");
  add_repeated(*create_app, "--set", arguments->set, "Set a property (key=value); may be repeated.");
  create_app->add_flag("--if-not-exists", arguments->ignore, "Succeed if the database already exists.");
  CLI::App* alter_app = add(*group, "alter", "Change a database's comment and properties.", *arguments);
  alter_app->add_option("--comment", arguments->comment, "New description of the database; \"\" removes it.");
  add_repeated(*alter_app, "--set", arguments->set, "Set a property (key=value); may be repeated.");
  add_repeated(*alter_app, "--unset", arguments->unset, "Remove a property by key; may be repeated.");
  CLI::App* drop_app = add(*group, "drop", "Drop a database.", *arguments);
  drop_app->add_flag("--if-exists", arguments->ignore, "Succeed if the database does not exist.");
  drop_app->add_flag("--cascade", arguments->cascade,
                     "Also drop the database's tables. They can be undropped for strom.drop.keep-time.");
  drop_app
      ->add_flag("--purge", arguments->purge, "Permanently delete the tables' data and lake tables at once.")
      ->needs("--cascade");

  const auto alter_it = [alter_app](const Arguments& a, Session& session) {
    return alter(a, alter_app->count("--comment") > 0, session);
  };
  return choose({with_session(list_app, arguments, list), with_session(info_app, arguments, info),
                 with_session(create_app, arguments, create), with_session(alter_app, arguments, alter_it),
                 with_session(drop_app, arguments, drop)});
}

}  // namespace strom::app
