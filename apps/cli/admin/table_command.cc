// strom table: list, info, create, alter, drop, undrop, purge.
#include <algorithm>

#include <fmt/format.h>

#include "admin/property_hints.h"
#include "admin/table_change.h"
#include "cli/admin/column_arguments.h"
#include "cli/admin/dropped_tables.h"
#include "cli/admin/health_report.h"
#include "cli/admin/rebuild_command.h"
#include "cli/admin/table_info.h"
#include "cli/admin/table_list.h"
#include "cli/admin/undo_command.h"
#include "cli/commands.h"
#include "cli/data/load_options.h"
#include "cli/output/listing.h"
#include "cli/output/row_sink.h"
#include "cli/session.h"
#include "load/load_file.h"
#include "model/sequence_groups.h"
#include "model/type_text.h"

namespace strom::app {

using async::Deadline;
using client::Admin;

namespace {

struct Arguments {
  ServerArguments server;
  Output output = Output::kTable;
  std::string name;  // of the table; of the database for `list`
  std::vector<std::string> columns;
  ColumnArguments altered;
  std::vector<std::string> primary_key;
  std::string auto_increment;
  std::vector<std::string> aggregates;
  std::vector<std::string> partition_keys;
  std::vector<std::string> bucket_keys;
  int32_t buckets = 0;  // 0: the server's default
  std::string comment;
  std::vector<std::string> set;
  std::vector<std::string> unset;
  bool ignore = false;  // --if-exists, --if-not-exists
  bool all_databases = false;
  bool dropped = false;
  bool purge = false;
  bool show_buckets = false;
  bool show_sizes = false;
  load::FileArguments from;
  std::vector<std::string> paths;
};

Result<std::vector<model::Column>> parse_columns(const std::vector<std::string>& texts) {
  std::vector<model::Column> columns;
  for (const std::string& text : split_column_lists(texts)) {
    auto column = model::parse_column(text);
    if (!column.ok()) return in_context(column.error(), "--column");
    columns.push_back(std::move(*column));
  }
  return columns;
}

Status list(const Arguments& arguments, Session& session) {
  if (arguments.dropped) return print_dropped_tables(arguments.output, arguments.name, session);
  return arguments.all_databases ? print_all_tables(arguments.output, session)
                                 : print_table_names(arguments.output, arguments.name, session);
}

Status info(const Arguments& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.name));
  const auto table = STROM_TRY(session.ask(&Admin::table, path));
  if (!arguments.show_buckets) warn_of_unhealthy_buckets(path, session);
  for (const auto& [key, value] : table.custom_properties) {
    if (!model::is_sequence_group_property(key)) continue;
    if (const auto warning = admin::mistaken_property_warning(table.descriptor(), key))
      fmt::print(stderr, "warning: {}\n", *warning);
  }
  if (arguments.show_sizes) return print_sizes(arguments.output, table, session);
  return arguments.show_buckets ? print_buckets(arguments.output, table, session)
                                : print_table(arguments.output, table, session);
}

// Gives the columns the functions that --aggregate names.
Status set_aggregates(std::vector<model::Column>& columns, const std::vector<std::string>& texts) {
  for (const std::string& text : texts) {
    auto [name, function] = STROM_TRY(parse_setting(text));
    const auto column = std::ranges::find(columns, name, &model::Column::name);
    if (column == columns.end()) {
      return make_error(ErrorCode::kInvalidTable, "--aggregate: unknown column '{}'", name);
    }
    column->agg_function = model::AggFunction{std::move(function), {}};
  }
  return {};
}

Result<model::Schema> schema_of(const Arguments& arguments, std::vector<model::Column> columns) {
  STROM_TRY(set_aggregates(columns, arguments.aggregates));
  model::SchemaBuilder schema;
  for (model::Column& column : columns) {
    schema.column(std::move(column.name), std::move(column.type), std::move(column.comment),
                  std::move(column.agg_function));
  }
  if (!arguments.primary_key.empty()) schema.primary_key(arguments.primary_key);
  if (!arguments.auto_increment.empty()) schema.auto_increment(arguments.auto_increment);
  return schema.build();
}

Result<model::TableDescriptor> descriptor_of(const Arguments& arguments, std::vector<model::Column> columns) {
  model::TableDescriptor table{.schema = STROM_TRY(schema_of(arguments, std::move(columns)))};
  if (!arguments.comment.empty()) table.comment = arguments.comment;
  table.partition_keys = arguments.partition_keys;
  if (arguments.buckets != 0 || !arguments.bucket_keys.empty()) {
    table.distribution = model::Distribution{.bucket_keys = arguments.bucket_keys};
    if (arguments.buckets != 0) table.distribution->bucket_count = arguments.buckets;
  }
  for (const std::string& text : arguments.set) {
    const auto [key, value] = STROM_TRY(parse_setting(text));
    (model::is_table_property(key) ? table.properties : table.custom_properties).set(key, value);
  }
  return model::normalize(std::move(table));
}

void warn_of_new_table(const model::TablePath& path, const model::TableDescriptor& requested,
                       Session& session) {
  const auto table = table_of(session, path);  // The server has chosen the lake format.
  if (!table.ok()) return;
  for (const std::string& warning : admin::new_table_warnings(table->descriptor(), requested))
    fmt::print(stderr, "warning: {}\n", warning);
}

Status create_from_file(const Arguments& arguments, const model::TablePath& path, Session& session) {
  load::InputSet file = STROM_TRY(load::InputSet::open(arguments.from, arguments.paths));
  // A second run must not load the rows again.
  if (table_of(session, path).ok()) {
    if (arguments.ignore)
      return write_out(stderr, fmt::format("table {} exists; nothing was loaded\n", path));
    return make_error(ErrorCode::kTableAlreadyExist,
                      "table {} already exists: use `strom append` or `strom upsert`", path);
  }
  auto columns = STROM_TRY(
      load::columns_for_file(file, STROM_TRY(parse_columns(arguments.columns)), arguments.primary_key));
  const auto descriptor = STROM_TRY(descriptor_of(arguments, std::move(columns)));
  STROM_TRY(load::create_and_load(path, descriptor, file, session));
  if (!arguments.from.dry_run) warn_of_new_table(path, descriptor, session);
  return {};
}

Status create(const Arguments& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.name));
  if (!arguments.paths.empty()) return create_from_file(arguments, path, session);
  if (arguments.from.dry_run) return make_error(ErrorCode::kInvalidConfig, "--dry-run needs --from");
  const auto descriptor = STROM_TRY(descriptor_of(arguments, STROM_TRY(parse_columns(arguments.columns))));
  const auto if_exists = arguments.ignore ? client::IfExists::kIgnore : client::IfExists::kFail;
  const std::string notice =
      STROM_TRY(session.ask(&Admin::create_table_with_defaults, path, descriptor, if_exists));
  if (!notice.empty()) fmt::print(stderr, "warning: {}\n", notice);
  if (!arguments.set.empty()) warn_of_new_table(path, descriptor, session);
  return {};
}

Status alter(const Arguments& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.name));
  admin::TableChange change;
  change.columns = STROM_TRY(parse_column_changes(arguments.altered));
  change.properties = STROM_TRY(parse_changes(arguments.set, arguments.unset));
  if (arguments.buckets != 0) change.bucket_count = arguments.buckets;
  if (change.empty()) {
    return make_error(ErrorCode::kInvalidConfig,
                      "nothing to change: specify --add-column, --rename-column, --drop-column, "
                      "--modify-column, --buckets, --set or --unset");
  }
  std::vector<std::string> warnings;
  Status altered = session.run([&](Deadline until) {
    return admin::alter_table(session.connection(), path, change, warnings, until);
  });
  for (const std::string& warning : warnings) fmt::print(stderr, "warning: {}\n", warning);
  return altered;
}

Status drop(const Arguments& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.name));
  const auto if_missing = arguments.ignore ? client::IfMissing::kIgnore : client::IfMissing::kFail;
  const client::DropOutcome outcome = STROM_TRY(session.run([&](Deadline until) {
    return client::drop_table(session.connection(), path, {if_missing, arguments.purge}, until);
  }));
  print_drop_notices(outcome, arguments.purge);
  return {};
}

CLI::App* add(CLI::App& group, const std::string& name, std::string what, Arguments& arguments) {
  CLI::App* command = group.add_subcommand(name, std::move(what));
  if (name == "list") {
    command->add_option("DATABASE", arguments.name, "Database whose tables are listed. Default: `fluss`.");
  } else {
    add_table_argument(*command, arguments.name);
  }
  add_server_options(*command, arguments.server);
  return command;
}

void add_create_options(CLI::App& command, Arguments& arguments) {
  add_repeated(command, "--column", arguments.columns,
               "Column definition, 'name TYPE [NOT NULL] [COMMENT 'text']'; may be repeated, or be a "
               "comma-separated list. "
               "Types: BOOLEAN, TINYINT, SMALLINT, INT, BIGINT, FLOAT, DOUBLE, DECIMAL(p, s), "
               "CHAR(n), STRING, BINARY(n), BYTES, DATE, TIME(p), TIMESTAMP(p), TIMESTAMP_LTZ(p), "
               "ARRAY<t>, MAP<k, v>, ROW<name t, …>.");
  const CLI::Option* from = add_repeated(command, "--from", arguments.paths,
                                         "Infer the columns from these files, directories or quoted "
                                         "globs, and load them. --column then overrides single columns.");
  const CLI::Option* further = command.add_option("FILE", arguments.paths, "Further inputs, after --from.");
  command.callback([&arguments, &command, from, further] {
    arguments.paths = paths_of_option(command, from, further);
    if (arguments.columns.empty() && arguments.paths.empty()) throw CLI::RequiredError("--column or --from");
  });
  add_file_options(command, arguments.from, "named column1, column2 and so on");
  add_list(command, "--primary-key", arguments.primary_key,
           "Comma-separated list of primary key columns. Enables upserts, deletes and lookups.");
  add_list(command, "--partition-by", arguments.partition_keys,
           "Comma-separated list of partition key columns.");
  add_list(command, "--bucket-by", arguments.bucket_keys,
           "Comma-separated list of columns that determine a row's bucket. Default: the primary key, "
           "if any. A prefix of the primary key enables prefix lookups.");
  command.add_option("--buckets", arguments.buckets, "Number of buckets of the table, or of each partition.")
      ->check(CLI::Range(1, INT32_MAX));
  command.add_option("--comment", arguments.comment, "Description of the table.");
  add_repeated(command, "--set", arguments.set,
               "Set a table property or custom property (key=value), such as table.log.ttl=7d or "
               "table.merge-engine=aggregation; may be repeated.");
  add_repeated(command, "--aggregate", arguments.aggregates,
               "Function for the aggregation merge engine (column=function): sum, max, min, last_value, "
               "listagg, …; may be repeated.");
  command.add_option("--auto-increment", arguments.auto_increment,
                     "Auto-increment column, to which the server assigns a unique integer for each new key.");
  command.add_flag("--if-not-exists", arguments.ignore, "Succeed if the table already exists.");
}

}  // namespace

Command add_table_command(CLI::App& app) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* group = app.add_subcommand("table", "List, show, create, alter, drop, undrop and purge tables.");
  group->require_subcommand(1);
  CLI::App* list_app = add(*group, "list", "List a database's tables.", *arguments);
  list_app
      ->add_flag("--all", arguments->all_databases,
                 "List the tables of all databases, with their type, rows and size.")
      ->excludes(list_app->get_option("DATABASE"));
  list_app->add_flag("--dropped", arguments->dropped,
                     "List dropped tables instead, with their sizes and the deadlines for undropping them. "
                     "Without DATABASE, those of all databases.");
  CLI::App* info_app = add(*group, "info", "Show a table's columns, keys and properties.", *arguments);
  info_app->alias("describe");
  for (CLI::App* command : {list_app, info_app}) add_output_option(*command, arguments->output);
  info_app->add_flag("--buckets", arguments->show_buckets,
                     "List the table's buckets instead: offset range, leader, replicas and ISR.");
  info_app
      ->add_flag("--sizes", arguments->show_sizes,
                 "List the local and remote log size of each bucket instead.")
      ->excludes("--buckets");
  CLI::App* create_app = add(*group, "create", "Create a table.", *arguments);
  add_create_options(*create_app, *arguments);
  CLI::App* alter_app = add(*group, "alter", "Change a table's columns or properties.", *arguments);
  add_column_options(*alter_app, arguments->altered);
  alter_app
      ->add_option("--buckets", arguments->buckets,
                   "Number of buckets of the partitions that are created from now on. Java clients before "
                   "1.0.0 and the Python and Rust clients cannot use a rescaled table. A Kafka topic gets "
                   "the added buckets at once. For an unpartitioned table, use `strom table rebuild`.")
      ->check(CLI::Range(1, INT32_MAX));
  add_repeated(*alter_app, "--set", arguments->set, "Set a property (key=value); may be repeated.");
  add_repeated(*alter_app, "--unset", arguments->unset,
               "Reset a property to its default, by key; may be repeated.");
  CLI::App* drop_app =
      add(*group, "drop", "Drop a table. It can be undropped for strom.drop.keep-time.", *arguments);
  drop_app->add_flag("--if-exists", arguments->ignore, "Succeed if the table does not exist.");
  drop_app->add_flag("--purge", arguments->purge,
                     "Permanently delete the table's data and lake table at once.");

  return choose({with_session(list_app, arguments, list), with_session(info_app, arguments, info),
                 with_session(create_app, arguments, create), with_session(alter_app, arguments, alter),
                 with_session(drop_app, arguments, drop), add_undrop_command(*group),
                 add_rebuild_command(*group), add_undo_command(*group), add_purge_command(*group)});
}

}  // namespace strom::app
