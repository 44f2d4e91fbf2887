#include "coordinator/lake/locations.h"

#include <algorithm>
#include <array>

#include "model/lake_path.h"

namespace strom::coordinator {

namespace {

constexpr auto kLocationProperties = std::to_array<std::string_view>(
    {model::kLakeDatabaseNameKey, model::kLakeTableNameKey, "iceberg.location", "iceberg.write.data.path",
     "iceberg.write.metadata.path", "iceberg.write.object-storage.path", "iceberg.write.folder-storage.path",
     "iceberg.write.location-provider.impl", "paimon.data-file.external-paths",
     "paimon.data-file.path-directory"});

bool moves_lake_files(std::string_view key, std::string_view value) {
  const bool file_prefix = key.starts_with("paimon.") && key.ends_with("file.prefix");
  return file_prefix ? value.contains('/') : std::ranges::count(kLocationProperties, key) > 0;
}

Status check_new_properties(const model::Properties& previous, const model::Properties& next) {
  for (const auto& [key, value] : next) {
    const std::string* before = previous.find(key);
    if (!moves_lake_files(key, value) || (before != nullptr && *before == value)) continue;
    return make_error(
        ErrorCode::kInvalidConfig,
        "'{}' cannot be set while authorizer.enabled is true, because ACLs protect only the table's own "
        "directory in the warehouse; remove the property",
        key);
  }
  return {};
}

}  // namespace

Status check_lake_locations(const Options& options, const model::TableDescriptor& previous,
                            const model::TableDescriptor& next) {
  if (!options.get(option::kAuthorizerEnabled)) return {};
  STROM_TRY(check_new_properties(previous.properties, next.properties));
  return check_new_properties(previous.custom_properties, next.custom_properties);
}

}  // namespace strom::coordinator
