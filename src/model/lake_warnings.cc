#include "model/lake_warnings.h"

#include <algorithm>

#include "model/lake_layout.h"
#include "model/lake_path.h"
#include "model/table_options.h"

namespace strom::model {

namespace {

bool holds_nanoseconds(const DataType& type) {
  const bool is_timestamp = type.root == TypeRoot::kTimestamp || type.root == TypeRoot::kTimestampLtz;
  return (is_timestamp && type.precision > 6) || std::ranges::any_of(type.children, holds_nanoseconds) ||
         std::ranges::any_of(type.fields, holds_nanoseconds, &DataField::type);
}

}  // namespace

std::optional<std::string> lake_precision_warning(const TableOptions& options, std::string_view column,
                                                  const DataType& type) {
  if (!options.lake_enabled || options.lake_format != LakeFormat::kIceberg || !holds_nanoseconds(type))
    return std::nullopt;
  return fmt::format("Iceberg keeps only microseconds of column '{}'; use precision 6, or Paimon", column);
}

std::vector<std::string> connector_warnings(const TableDescriptor& table) {
  const auto options = TableOptions::parse(table.properties);
  if (!options.ok() || !options->lake_enabled || options->lake_format == LakeFormat::kLance) return {};
  const bool iceberg = options->lake_format == LakeFormat::kIceberg;
  std::vector<std::string> warnings;
  for (const std::string& key : table.partition_keys) {
    const Column* column = table.schema.find(key);
    if (column == nullptr || column->type.root == TypeRoot::kString || column->type.root == TypeRoot::kChar)
      continue;
    warnings.push_back(
        fmt::format("partition key '{}' has type {}, so union reads with {}; use STRING partition keys, or "
                    "read the lake alone",
                    key, column->type,
                    iceberg ? "Fluss's Flink and Spark connectors fail"
                            : "Flink connector 0.9.1 return tiered rows twice"));
  }
  if (iceberg && table.has_primary_key()) {
    warnings.emplace_back(
        "batch union reads of Iceberg primary-key tables fail with Fluss's Flink and Spark connectors; use "
        "Paimon or Flink's streaming mode, or read the lake alone");
  }
  for (const Column& column : table.schema.columns()) {
    if (auto warning = lake_precision_warning(*options, column.name, column.type))
      warnings.push_back(*std::move(warning));
  }
  if (table.properties.contains(kLakeDatabaseNameKey) || table.properties.contains(kLakeTableNameKey)) {
    warnings.emplace_back(
        "Flink connector 0.9.1 and its tiering job look for the lake table under the table's own name; use "
        "built-in tiering, and read the lake table through a Paimon catalog");
  }
  for (const Properties* properties : {&table.properties, &table.custom_properties}) {
    for (const auto& [key, value] : *properties) {
      if (key.starts_with(iceberg ? "paimon." : "iceberg.")) continue;
      if (auto warning = lake_layout_warning(key, value, table.has_primary_key()))
        warnings.push_back(*std::move(warning));
    }
  }
  const AutoPartitionOptions& automatic = options->auto_partition;
  if (!table.has_primary_key() && automatic.enabled && automatic.num_precreate > 0) {
    warnings.push_back(fmt::format(
        "batch union reads of a log table with Flink connector 0.9.1 do not end while it has an empty "
        "partition; set {}=0, or use streaming mode or the table's $lake view",
        kAutoPartitionNumPrecreateKey));
  }
  return warnings;
}

}  // namespace strom::model
