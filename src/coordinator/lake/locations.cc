#include "coordinator/lake/locations.h"

#include <algorithm>
#include <array>

namespace strom::coordinator {

namespace {

constexpr auto kLocationProperties = std::to_array<std::string_view>(
    {"iceberg.location", "iceberg.write.data.path", "iceberg.write.metadata.path",
     "iceberg.write.object-storage.path", "iceberg.write.folder-storage.path",
     "iceberg.write.location-provider.impl", "paimon.data-file.external-paths",
     "paimon.data-file.path-directory"});

bool moves_lake_files(std::string_view key, std::string_view value) {
  const bool file_prefix = key.starts_with("paimon.") && key.ends_with("file.prefix");
  return file_prefix ? value.contains('/') : std::ranges::count(kLocationProperties, key) > 0;
}

}  // namespace

Status check_lake_locations(const Options& options, const model::Properties& previous,
                            const model::Properties& next) {
  if (!options.get(option::kAuthorizerEnabled)) return {};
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

}  // namespace strom::coordinator
