#include "admin/new_table.h"

#include <numeric>

#include <fmt/ranges.h>

#include "base/quantity.h"
#include "model/lake_layout.h"

namespace strom::admin {

void keep_rows_by_default(model::Properties& properties) {
  const auto options = model::TableOptions::parse(properties);
  if (!properties.contains(model::kLogTtlKey) && options.ok() && !options->lake_enabled)
    properties.set(model::kLogTtlKey, "0ms");
}

std::optional<std::string> expiry_notice(const model::TableInfo& table) {
  const model::TableOptions& options = table.options;
  if (options.kv_ttl) {
    return fmt::format("the rows of {} expire after {}, as its {} says", table.path,
                       format_duration(*options.kv_ttl), model::kKvTtlKey);
  }
  if (options.lake_enabled) {
    const auto layout = model::LakeLayout::parse(table.properties);
    if (!layout.ok() || !layout->retention) return std::nullopt;
    return fmt::format("the rows of {} expire after {}, as its {} says", table.path,
                       format_duration(*layout->retention), model::kLakePartitionRetentionKey);
  }
  std::vector<std::string> ages;
  std::string settings;
  if (!table.has_primary_key() && options.log_ttl > Millis(0)) {
    ages.push_back("after " + format_duration(options.log_ttl));
    settings += fmt::format(" --set {}=0ms", model::kLogTtlKey);
  }
  if (options.auto_partition.enabled && options.auto_partition.num_retention >= 0) {
    ages.push_back(fmt::format("with their partition, of which {} past ones are kept",
                               options.auto_partition.num_retention));
    settings += fmt::format(" --set {}=-1", model::kAutoPartitionNumRetentionKey);
  }
  if (ages.empty()) return std::nullopt;
  return fmt::format("the rows of {0} expire {1}; to keep them, run `strom table alter {0}{2}`", table.path,
                     fmt::join(ages, ", or "), settings);
}

async::Task<std::optional<std::string>> duplicate_key_warning(client::Admin& admin, model::TableInfo table,
                                                              int64_t written, async::Deadline deadline) {
  // An aggregation is meant to combine rows, and a row TTL may have hidden some.
  if (!table.has_primary_key() || written < 2 || table.options.kv_ttl ||
      table.options.merge_engine == model::MergeEngine::kAggregation)
    co_return std::nullopt;
  std::vector<model::PhysicalTablePath> paths;
  if (table.is_partitioned()) {
    const auto partitions = co_await admin.list_partitions(table.path, {}, deadline);
    if (!partitions.ok()) co_return std::nullopt;
    for (const client::PartitionInfo& known : *partitions)
      paths.push_back({table.path, known.partition.name()});
  } else {
    paths.push_back({table.path, std::nullopt});
  }
  int64_t stored = 0;
  for (const model::PhysicalTablePath& path : paths) {
    const auto counts = co_await admin.row_counts(path, deadline);
    if (!counts.ok()) co_return std::nullopt;
    stored = std::accumulate(counts->begin(), counts->end(), stored);
  }
  if (stored >= written) co_return std::nullopt;
  co_return fmt::format("the {} rows have duplicate primary keys, so {} keeps only {} of them, one per key",
                        written, table.path, stored);
}

}  // namespace strom::admin
