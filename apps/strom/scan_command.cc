// strom scan: the rows of a log table, from anywhere to its end or as they come; those of a table with a
// primary key as they are, or the log of their changes.
#include <algorithm>
#include <optional>

#include "commands.h"
#include "condition.h"
#include "scan_rows.h"
#include "session.h"
#include "time_text.h"

namespace strom::app {

using async::Deadline;
using client::KvScanner;
using client::LogScanner;

namespace {

struct Arguments {
  ServerArguments server;
  std::string table;
  PrintOptions print;
  std::vector<std::string> columns;
  std::vector<int32_t> buckets;
  std::vector<std::string> partition;
  std::optional<std::string> from;
  std::optional<std::string> where;
};

Result<client::Position> parse_position(const std::string& text) {
  if (text == "earliest") return client::Position::earliest();
  if (text == "latest") return client::Position::latest();
  if (!text.empty() && std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; }) &&
      text.size() < 19) {
    return client::Position::offset(model::Offset(std::stoll(text)));
  }
  const auto time = parse_timestamp(text, true);
  if (time.ok()) return client::Position::time(model::Timestamp(time->millis));
  return make_error(
      ErrorCode::kInvalidConfig,
      "--from: expected earliest, latest, an offset, or a time such as 2024-02-29T13:45:07Z, found '{}'",
      text);
}

// What both kinds of scans have.
template <class Options>
Result<Options> options_of(const Arguments& arguments, const model::TableInfo& table) {
  Options options{.columns = arguments.columns};
  for (const int32_t bucket : arguments.buckets) options.buckets.emplace_back(bucket);
  options.partitions = STROM_TRY(parse_partition(arguments.partition));
  if (!arguments.where) return options;
  auto condition = parse_condition(*arguments.where, table.schema);
  if (!condition.ok()) return make_error(condition.code(), "--where: {}", condition.error().message);
  options.filter = *std::move(condition);
  return options;
}

Status scan_log(const Arguments& arguments, const model::TableInfo& table, Session& session) {
  auto options = STROM_TRY(options_of<client::ScanOptions>(arguments, table));
  options.from = STROM_TRY(parse_position(arguments.from.value_or("earliest")));
  options.follow = arguments.print.follow;
  if (options.follow && arguments.print.output == RowOutput::kArrow && arguments.print.limit == 0) {
    return make_error(ErrorCode::kInvalidConfig,
                      "--follow cannot write the Arrow file format: use arrow-stream");
  }
  auto scanner = STROM_TRY(session.run(
      [&](Deadline until) { return LogScanner::open(session.connection(), table.path, options, until); }));
  const Status printed = print_rows(*scanner, arguments.print, session);
  session.run([&](Deadline) { return scanner->close(); });
  return printed;
}

Status scan_state(const Arguments& arguments, const model::TableInfo& table, Session& session) {
  if (arguments.from || arguments.print.follow) {
    return make_error(ErrorCode::kInvalidConfig,
                      "table {} has a primary key, so a scan returns its current rows; to use --from or "
                      "--follow, add --changelog",
                      table.path);
  }
  auto options = STROM_TRY(options_of<client::KvScanOptions>(arguments, table));
  // An offline bucket fails the scan with its reason, before the timeout does without one.
  const async::Duration timeout = STROM_TRY(parse_timeout(arguments.server));
  options.patience = std::min(options.patience, timeout / 10 * 9);
  // The servers can count rows, but not those that match.
  if (arguments.print.limit != 0 && !options.filter) {
    options.limit = static_cast<int32_t>(std::min<uint64_t>(arguments.print.limit, INT32_MAX));
  }
  auto scanner = STROM_TRY(session.run(
      [&](Deadline until) { return KvScanner::open(session.connection(), table.path, options, until); }));
  const Status printed = print_rows(*scanner, arguments.print, session);
  session.run([&](Deadline) { return scanner->close(); });
  return printed;
}

Status scan(const Arguments& arguments, Session& session) {
  const auto table = STROM_TRY(table_of(session, STROM_TRY(parse_table(arguments.table))));
  const bool log = !table.has_primary_key() || arguments.print.changes;
  return log ? scan_log(arguments, table, session) : scan_state(arguments, table, session);
}

void add_choice_options(CLI::App& command, Arguments& arguments) {
  command.add_option("--columns", arguments.columns, "Comma-separated list of columns to print, in order.")
      ->allow_extra_args(false)
      ->delimiter(',');
  command
      .add_option("--where", arguments.where,
                  "Row filter, such as \"city = 'Berlin' AND fare > 10\". Supports =, <>, <, <=, >, >=, IN, "
                  "LIKE, IS NULL, AND, OR, NOT and parentheses.")
      ->option_text("CONDITION");
  command.add_option("--limit", arguments.print.limit, "Maximum number of rows to print.")
      ->check(CLI::PositiveNumber);
  command
      .add_option("--bucket", arguments.buckets,
                  "ID of a bucket to scan; may be repeated. Default: all buckets.")
      ->allow_extra_args(false);
  command
      .add_option("--partition", arguments.partition,
                  "Scan only partitions that match key=value; may be repeated.")
      ->allow_extra_args(false);
}

}  // namespace

Command add_scan_command(CLI::App& app) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* command = app.add_subcommand("scan", "Print the rows or the changelog of a table.");
  add_table_argument(*command, arguments->table);
  add_row_output_option(*command, arguments->print.output);
  add_choice_options(*command, *arguments);
  command->add_flag("--changelog", arguments->print.changes,
                    "Print the changelog: inserts, updates (before and after images) and deletes.");
  command
      ->add_option("--from", arguments->from,
                   "Start position in the log: earliest, latest, an offset (applied to each bucket), or a "
                   "commit timestamp such as 2024-02-29T13:45:07Z. Default: earliest.")
      ->option_text("POSITION");
  command->add_flag("--follow", arguments->print.follow, "Keep printing new records until interrupted.");
  add_server_options(*command, arguments->server);
  return with_session(command, arguments, scan).second;
}

}  // namespace strom::app
