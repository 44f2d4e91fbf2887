#include "model/lake_warnings.h"

#include "model/table_options.h"

namespace strom::model {

std::vector<std::string> connector_warnings(const TableDescriptor& table) {
  const auto options = TableOptions::parse(table.properties);
  if (!options.ok() || !options->lake_enabled || options->lake_format == LakeFormat::kLance) return {};
  const bool iceberg = options->lake_format == LakeFormat::kIceberg;
  std::vector<std::string> warnings;
  for (const std::string& key : table.partition_keys) {
    const Column* column = table.schema.find(key);
    if (column == nullptr || column->type.root == TypeRoot::kString || column->type.root == TypeRoot::kChar)
      continue;
    warnings.push_back(fmt::format(
        "partition key '{}' has type {}, so union reads with Flink connector 0.9.1 {}; use STRING partition "
        "keys, or read the table's $lake view",
        key, column->type, iceberg ? "fail" : "return tiered rows twice"));
  }
  if (iceberg && table.has_primary_key()) {
    warnings.emplace_back(
        "batch union reads of Iceberg primary-key tables fail with Flink connector 0.9.1; use streaming "
        "mode, "
        "the table's $lake view, or Paimon");
  }
  return warnings;
}

}  // namespace strom::model
