// strom scan: the rows of a log table, from anywhere to its end or as they come; those of a table with a
// primary key as they are, or the log of their changes.
#include <algorithm>

#include "admin/log_positions.h"
#include "base/display_text.h"
#include "cli/commands.h"
#include "cli/data/scan_arguments.h"
#include "cli/data/scan_group.h"
#include "cli/data/topic_view.h"
#include "cli/lake_process.h"
#include "client/lake.h"
#include "process/executable.h"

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

Status scan_log_in_group(const ScanArguments& arguments, const model::TableInfo& table, Session& session) {
  auto options = STROM_TRY(options_of<client::ScanOptions>(arguments, table));
  options.from = STROM_TRY(scan_position(arguments));
  options.follow = arguments.print.follow;
  options.resume = STROM_TRY(session.run([&](Deadline until) {
    return client::committed_offsets(session.connection(), *arguments.group, table.table_id, until);
  }));
  // A bucket without an offset was added after the group's last scan, so all its records are new.
  if (!options.resume.empty()) options.from = client::Position::earliest();
  ScanGroup group(session, *arguments.group, options.resume);
  auto scanner = session.run(
      [&](Deadline until) { return LogScanner::open(session.connection(), table.path, options, until); });
  // The first commit fixes the start, and fails before any output if the group cannot be used.
  Status scanned = scanner.ok() ? group.commit(**scanner) : scanner.error();
  if (scanned.ok()) scanned = print_rows(**scanner, arguments.print, session, &group);
  if (scanner.ok()) session.run([&](Deadline) { return (*scanner)->close(); });
  if (scanned.code() != ErrorCode::kLogOffsetOutOfRange) return scanned;
  return reword(scanned.error(), "{}; choose a new position with `strom group reset`",
                scanned.error().message);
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

bool reads_lake(const ScanArguments& arguments, const model::TableInfo& table) {
  const bool changelog = table.has_primary_key() && arguments.print.changes;
  return table.options.lake_enabled && !arguments.no_lake && !changelog;
}

bool needs_strom_lake(const ScanArguments& arguments, const model::TableInfo& table) {
  const auto is_metadata = [&](const std::string& name) {
    return (name == "__bucket" || name == "__offset" || name == "__timestamp") &&
           table.schema.find(name) == nullptr;
  };
  const std::string from = arguments.from.value_or("");
  return reads_lake(arguments, table) || arguments.print.output == RowOutput::kParquet ||
         arguments.last > 0 || arguments.metadata || std::ranges::any_of(arguments.columns, is_metadata) ||
         from == kFromSnapshot || (from.starts_with('-') && !admin::is_relative_time(from)) ||
         arguments.as_of || arguments.lake_only || arguments.lake_snapshot;
}

Status check_group_scan(const ScanArguments& arguments, const model::TableInfo& table) {
  if (reads_lake(arguments, table)) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "--group reads only the log on the servers, and {} may have older rows in its lake; add "
        "--no-lake",
        table.path);
  }
  if (!needs_strom_lake(arguments, table)) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "--group cannot be combined with --last, metadata columns, Parquet output, or a --from "
                    "that is negative or `snapshot`; to start elsewhere, use `strom group reset`");
}

// The union scan knows whether the log of a disabled lake still has rows that were deleted from that lake.
bool may_log_deleted_rows(const ScanArguments& arguments, const model::TableInfo& table, Session& session) {
  if (arguments.no_lake || arguments.group || table.has_primary_key()) return false;
  if (!table.properties.contains(model::kLakeEnabledKey)) return false;
  client::LakeClient lake(session.connection());
  const auto record = session.run([&](async::Deadline until) { return lake.readable_record(table, until); });
  return record.ok() && record->node.removal;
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

// The scanners skip a bucket that a partition of a rescaled table lacks, since another may have it.
Status check_rescaled_buckets(const ScanArguments& arguments, const model::TableInfo& table,
                              Session& session) {
  if (!table.is_rescaled() || arguments.buckets.empty()) return {};
  const int32_t wanted = std::ranges::max(arguments.buckets);
  int32_t count = table.bucket_count;
  if (wanted < count) return {};
  const auto partitions =
      STROM_TRY(session.ask(&client::Admin::list_partitions, table.path, model::PartitionSpec()));
  for (const client::PartitionInfo& partition : partitions)
    count = std::max(count, partition.bucket_count.value_or(0));
  if (wanted < count) return {};
  if (!reads_lake(arguments, table)) {
    return make_error(ErrorCode::kUnknownTableOrBucket, "{} has buckets 0 to {}, found {}", table.path,
                      count - 1, wanted);
  }
  fmt::print(stderr,
             "warning: {} has buckets 0 to {} on the servers, so bucket {} is read only from the lake\n",
             table.path, count - 1, wanted);
  return {};
}

Status scan(const ScanArguments& arguments, Session& session) {
  const auto table = STROM_TRY(table_of(session, STROM_TRY(parse_table(arguments.table))));
  STROM_TRY(validate_scan(arguments, table));
  STROM_TRY(check_rescaled_buckets(arguments, table, session));
  if (arguments.group) STROM_TRY(check_group_scan(arguments, table));
  if (needs_union_scan(arguments, table, session)) return exec_strom_lake(own_command_line());
  const text::DecodeFramed no_decoder = [](int32_t, ByteView) -> Result<text::PartText> {
    return Error{ErrorCode::kInvalidConfig, "strom-lake, which decodes them, is not installed"};
  };
  const auto view = STROM_TRY(TopicView::open(arguments, table, no_decoder));
  if (view != nullptr && process::find_strom_lake().ok()) return exec_strom_lake(own_command_line());
  return scan_on_servers(arguments, table, session, view.get());
}

}  // namespace

bool needs_union_scan(const ScanArguments& arguments, const model::TableInfo& table, Session& session) {
  return needs_strom_lake(arguments, table) || may_log_deleted_rows(arguments, table, session);
}

Status scan_on_servers(const ScanArguments& arguments, const model::TableInfo& table, Session& session,
                       TopicView* view) {
  if (!arguments.no_lake) warn_of_disabled_lake(table, session);
  ScanArguments own = arguments;
  own.print.view = view;
  if (view != nullptr && view->filters()) {
    own.where.reset();
    own.print.columns = std::exchange(own.columns, {});
    for (const std::string& name : own.print.columns) {
      if (table.schema.find(name) == nullptr)
        return make_error(ErrorCode::kInvalidConfig, "{} has no column '{}'", table.path, excerpt(name));
    }
  }
  const bool log = !table.has_primary_key() || own.print.changes;
  const Status scanned = own.group ? scan_log_in_group(own, table, session)
                         : log     ? scan_log(own, table, session)
                                   : scan_state(own, table, session);
  if (view != nullptr) view->warn();
  return scanned;
}

Command add_scan_command(CLI::App& app) {
  auto arguments = std::make_shared<ScanArguments>();
  return with_session(add_scan_options(app, *arguments), arguments, scan).second;
}

}  // namespace strom::app
