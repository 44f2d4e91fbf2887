// The options of `strom scan`, which both executables parse: strom runs the scans that need only the servers,
// and hands the others to strom-lake.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/data/registry_arguments.h"
#include "cli/data/scan_rows.h"
#include "cli/session.h"
#include "format/predicate.h"

namespace strom::app {

// The value of --from that starts a changelog with the current rows.
inline constexpr std::string_view kFromSnapshot = "snapshot";

struct ScanArguments {
  ServerArguments server;
  std::string table;
  PrintOptions print;
  std::vector<std::string> columns;
  std::vector<int32_t> buckets;
  std::vector<std::string> partition;
  std::optional<std::string> from;
  std::optional<std::string> where;
  std::optional<std::string> group;
  std::optional<std::string> as_of;
  std::optional<int64_t> lake_snapshot;
  bool lake_only = false;
  uint64_t last = 0;  // 0: all rows
  bool metadata = false;
  bool no_lake = false;
  std::string config;
  std::vector<std::string> settings;
  // For topics.
  bool decode = false;
  bool raw = false;
  bool output_given = false;
  RegistryArguments registry;
};

CLI::App* add_scan_options(CLI::App& app, ScanArguments& arguments);

// Rejects options that contradict each other or the table.
Status validate_scan(const ScanArguments& arguments, const model::TableInfo& table);
// A negative offset counts back from the end of each bucket.
Result<client::Position> scan_position(const ScanArguments& arguments);
// Returns the value of --as-of in milliseconds since 1970. A relative time counts back from `now`.
Result<std::optional<int64_t>> scan_time(const ScanArguments& arguments, model::Timestamp now);
Result<std::optional<format::Predicate>> scan_filter(const ScanArguments& arguments,
                                                     const model::TableInfo& table);

// These two are in scan_command.cc. The second runs a scan for which the first is false; `view` may be null.
bool needs_union_scan(const ScanArguments& arguments, const model::TableInfo& table, Session& session);
Status scan_on_servers(const ScanArguments& arguments, const model::TableInfo& table, Session& session,
                       TopicView* view);

}  // namespace strom::app
