// strom scan: the rows of a log table, from anywhere to its end or as they come; those of a table with a
// primary key as they are, or the log of their changes.
#include <algorithm>

#include "client/lake.h"
#include "commands.h"
#include "lake_process.h"
#include "scan_arguments.h"

namespace strom::app {

using async::Deadline;
using client::KvScanner;
using client::LogScanner;

namespace {

// What both kinds of scans have.
template <class Options>
Result<Options> options_of(const ScanArguments& arguments, const model::TableInfo& table) {
  Options options{.columns = arguments.columns};
  for (const int32_t bucket : arguments.buckets) options.buckets.emplace_back(bucket);
  options.partitions = STROM_TRY(parse_partition(arguments.partition));
  options.filter = STROM_TRY(scan_filter(arguments, table));
  return options;
}

Status scan_log(const ScanArguments& arguments, const model::TableInfo& table, Session& session) {
  auto options = STROM_TRY(options_of<client::ScanOptions>(arguments, table));
  options.from = STROM_TRY(scan_position(arguments));
  options.follow = arguments.print.follow;
  auto scanner = STROM_TRY(session.run(
      [&](Deadline until) { return LogScanner::open(session.connection(), table.path, options, until); }));
  const Status printed = print_rows(*scanner, arguments.print, session);
  session.run([&](Deadline) { return scanner->close(); });
  return printed;
}

Status scan_state(const ScanArguments& arguments, const model::TableInfo& table, Session& session) {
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

bool needs_strom_lake(const ScanArguments& arguments, const model::TableInfo& table) {
  const bool changelog = table.has_primary_key() && arguments.print.changes;
  const auto is_metadata = [&](const std::string& name) {
    return (name == "__bucket" || name == "__offset" || name == "__timestamp") &&
           table.schema.find(name) == nullptr;
  };
  const std::string from = arguments.from.value_or("");
  return (table.options.lake_enabled && !arguments.no_lake && !changelog) ||
         arguments.print.output == RowOutput::kParquet || arguments.last > 0 || arguments.metadata ||
         std::ranges::any_of(arguments.columns, is_metadata) || from == kFromSnapshot ||
         from.starts_with('-');
}

void warn_of_disabled_lake(const model::TableInfo& table, Session& session) {
  if (table.options.lake_enabled || !table.properties.contains(model::kLakeEnabledKey)) return;
  client::LakeClient lake(session.connection());
  const auto snapshot =
      session.run([&](async::Deadline until) { return lake.readable_snapshot(table.path, until); });
  if (snapshot.ok() && *snapshot)
    fmt::print(stderr,
               "warning: the lake of {} is disabled, so rows that are only in the lake are not read\n",
               table.path);
}

Status scan(const ScanArguments& arguments, Session& session) {
  const auto table = STROM_TRY(table_of(session, STROM_TRY(parse_table(arguments.table))));
  STROM_TRY(validate_scan(arguments, table));
  if (needs_strom_lake(arguments, table)) return exec_strom_lake(own_command_line());
  if (!arguments.no_lake) warn_of_disabled_lake(table, session);
  const bool log = !table.has_primary_key() || arguments.print.changes;
  return log ? scan_log(arguments, table, session) : scan_state(arguments, table, session);
}

}  // namespace

Command add_scan_command(CLI::App& app) {
  auto arguments = std::make_shared<ScanArguments>();
  return with_session(add_scan_options(app, *arguments), arguments, scan).second;
}

}  // namespace strom::app
