#include "model/column_roles.h"

#include "model/lake_layout.h"
#include "model/names.h"

namespace strom::model {

std::optional<std::string_view> fixed_column_role(const TableInfo& table, const std::string& name) {
  if (contains(table.partition_keys, name)) return "a partition key";
  if (contains(table.schema.primary_key(), name)) return "part of the primary key";
  if (contains(table.bucket_keys, name)) return "part of the bucket key";
  if (contains(table.schema.auto_increment_columns(), name)) return "the auto-increment column";
  if (table.options.merge_version_column == name) return "the version column of the merge engine";
  if (table.options.kv_ttl_time_column == name) return "the time column of the row TTL";
  return std::nullopt;
}

std::optional<std::string_view> property_naming(const TableInfo& table, const std::string& name) {
  if (contains(table.options.statistics.columns, name)) return kStatisticsColumnsKey;
  for (const auto& [key, value] : table.custom_properties) {
    if (key.starts_with("schema.watermark.") && key.ends_with(".rowtime") && value == name) return key;
  }
  const auto layout = LakeLayout::parse(table.properties);
  return layout.ok() ? layout->option_naming(name) : std::nullopt;
}

}  // namespace strom::model
