#include "cli/data/scan_arguments.h"

#include <algorithm>

#include "admin/log_positions.h"
#include "cli/commands.h"
#include "text/condition.h"

namespace strom::app {

namespace {

constexpr uint64_t kMaxLastRows = 1'000'000;

void add_choice_options(CLI::App& command, ScanArguments& arguments) {
  add_list(command, "--columns", arguments.columns, "Comma-separated list of columns to print, in order.");
  command
      .add_option("--where", arguments.where,
                  "Row filter, such as \"city = 'Berlin' AND fare > 10\". Supports =, <>, <, <=, >, >=, IN, "
                  "BETWEEN, LIKE, IS NULL, AND, OR, NOT and parentheses. For a topic, also JSON fields such "
                  "as value->>'url'.")
      ->option_text("CONDITION");
  command.add_option("-n,--limit", arguments.print.limit, "Maximum number of rows to print.")
      ->check(CLI::PositiveNumber);
  add_repeated(command, "--bucket", arguments.buckets,
               "ID of a bucket to scan; may be repeated. Default: all buckets.");
  add_repeated(command, "--partition", arguments.partition,
               "Scan only partitions that match key=value; may be repeated.");
}

void add_position_options(CLI::App& command, ScanArguments& arguments) {
  command.add_flag("--changelog", arguments.print.changes,
                   "Print the changelog: inserts, updates (before and after images) and deletes.");
  CLI::Option* from =
      command
          .add_option("--from", arguments.from,
                      "Start position in the log: earliest, latest, an offset (applied to each bucket; -N is "
                      "N records before its end), or a commit time such as 2024-02-29T13:45:07Z or -1h. With "
                      "--changelog, `snapshot` starts with the current rows. Default: earliest.")
          ->option_text("POSITION");
  command
      .add_option("--last", arguments.last, "Print only the N most recently committed records of the table.")
      ->option_text("N")
      ->check(CLI::Range(uint64_t{1}, kMaxLastRows))
      ->excludes(from);
  command.add_flag("--follow", arguments.print.follow, "Keep printing new records until interrupted.");
  command
      .add_option("--group", arguments.group,
                  "Consumer group whose committed offsets the scan resumes from and advances. --from applies "
                  "only if the group has no offsets in the table.")
      ->option_text("NAME");
}

// Call it after the other options exist.
void add_history_options(CLI::App& command, ScanArguments& arguments) {
  CLI::Option* as_of =
      command
          .add_option("--as-of", arguments.as_of,
                      "Print the table as it was at a time, such as 2024-02-29T13:45:07.123Z, or -10min for "
                      "ten minutes ago. With --changelog, print the retained changes up to that time.")
          ->option_text("TIME");
  CLI::Option* lake_only =
      command.add_flag("--lake-only", arguments.lake_only,
                       "Read only the rows that are in the lake. No bucket needs a leader.");
  CLI::Option* snapshot = command
                              .add_option("--lake-snapshot", arguments.lake_snapshot,
                                          "Read the lake snapshot with this ID; see `strom lake snapshots`.")
                              ->option_text("ID");
  for (CLI::Option* option : {as_of, lake_only, snapshot}) option->excludes("--follow", "--group", "--last");
  for (CLI::Option* option : {lake_only, snapshot}) option->excludes("--as-of", "--from", "--no-lake");
}

void add_warehouse_options(CLI::App& command, ScanArguments& arguments) {
  command.add_flag("--no-lake", arguments.no_lake, "Read only the rows that the servers hold.");
  command.add_option(
      "--config", arguments.config,
      "A server.yaml with the keys for the warehouse: datalake.* and its store's, such as s3.*.");
  add_repeated(command, "-D,--set", arguments.settings, "One such key, as key=value. Overrides --config.");
}

void add_topic_options(CLI::App& command, ScanArguments& arguments) {
  CLI::Option* decode = command.add_flag("--decode", arguments.decode,
                                         "Print and filter a topic's keys, values and headers as text or "
                                         "JSON, and decode Avro and Protobuf. This "
                                         "is the default on a terminal, unless --output is given.");
  command
      .add_flag("--raw", arguments.raw, "Print and filter a topic's keys, values and headers in hexadecimal.")
      ->excludes(decode);
  add_registry_options(command, arguments.registry);
  command.final_callback([&command, &arguments] { arguments.output_given = command.count("--output") > 0; });
}

}  // namespace

CLI::App* add_scan_options(CLI::App& app, ScanArguments& arguments) {
  CLI::App* command = app.add_subcommand("scan", "Print the rows or the changelog of a table.");
  add_table_argument(*command, arguments.table);
  add_query_output_option(*command, arguments.print.output);
  add_choice_options(*command, arguments);
  command->add_flag("--metadata", arguments.metadata,
                    "Add the columns __bucket, __offset and __timestamp (the commit time).");
  add_position_options(*command, arguments);
  add_topic_options(*command, arguments);
  add_warehouse_options(*command, arguments);
  add_history_options(*command, arguments);
  add_server_options(*command, arguments.server);
  return command;
}

Status validate_scan(const ScanArguments& arguments, const model::TableInfo& table) {
  const PrintOptions& print = arguments.print;
  if (table.has_primary_key() && !print.changes && arguments.group) {
    return make_error(ErrorCode::kInvalidConfig,
                      "table {} has a primary key, and its current rows have no offsets; to use --group, add "
                      "--changelog",
                      table.path);
  }
  if (table.has_primary_key() && !print.changes && (arguments.from || arguments.last > 0 || print.follow)) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "table {} has a primary key, so a scan returns its current rows; to use --from, --last or "
        "--follow, add --changelog. --changelog --from snapshot --follow prints the current rows, "
        "then their changes",
        table.path);
  }
  if (print.follow && print.limit == 0 && print.output == RowOutput::kArrow) {
    return make_error(ErrorCode::kInvalidConfig,
                      "--follow cannot write the Arrow file format: use arrow-stream");
  }
  if (print.follow && print.limit == 0 && print.output == RowOutput::kParquet) {
    return make_error(ErrorCode::kInvalidConfig,
                      "--follow cannot write Parquet: add --limit, or use arrow-stream");
  }
  return {};
}

Result<client::Position> scan_position(const ScanArguments& arguments) {
  if (!arguments.from || *arguments.from == kFromSnapshot) return client::Position::earliest();
  return admin::parse_position("--from", *arguments.from);
}

Result<std::optional<int64_t>> scan_time(const ScanArguments& arguments, model::Timestamp now) {
  if (!arguments.as_of) return std::optional<int64_t>();
  const std::string_view given = *arguments.as_of;
  if (const auto time = admin::parse_point_in_time(given, now)) return time;
  return make_error(ErrorCode::kInvalidConfig,
                    "--as-of: expected a time such as 2024-02-29T13:45:07.123Z or -10min, found '{}'", given);
}

Result<std::optional<format::Predicate>> scan_filter(const ScanArguments& arguments,
                                                     const model::TableInfo& table) {
  if (!arguments.where) return std::optional<format::Predicate>();
  auto condition = text::parse_condition(*arguments.where, table.schema);
  if (!condition.ok()) return in_context(condition.error(), "--where");
  return std::optional(*std::move(condition));
}

}  // namespace strom::app
