#include "model/lake_rebase.h"

#include <array>

#include <fmt/format.h>

#include "base/contains.h"
#include "model/lake_lineage.h"
#include "model/option_traits.h"

namespace strom::model {
namespace {

constexpr auto kLakeLocationKeys = std::to_array<std::string_view>(
    {"iceberg.location", "iceberg.write.data.path", "iceberg.write.metadata.path",
     "iceberg.write.object-storage.path", "iceberg.write.folder-storage.path"});

}  // namespace

LakeTableNode rebased_lake_node(const LakeTableNode& node, std::string_view remote_dir, const TablePath& path,
                                TableId id) {
  LakeTableNode rebased = node;
  rebased.snapshots.clear();
  rebased.inline_offsets.clear();
  rebased.prepared.clear();
  rebased.harmless_losses = 0;
  if (node.may_outlive_state()) rebased.prepared.push_back({.losses = 1});
  rebased.holds_writes = false;
  rebased.is_shared = false;
  rebased.is_foreign = false;
  const LakeSnapshotEntry* latest = node.latest();
  if (latest == nullptr) return rebased;
  // The name has the number that orders this snapshot among later ones, so it stays.
  const std::string name = latest->tiered_file.empty() ? fmt::format("restored-{}.offsets", latest->id)
                                                       : std::string(offsets_file_name(latest->tiered_file));
  const std::string file =
      fmt::format("{}/{}/metadata/{}", remote_dir, remote_paths::lake_table_dir(path, id), name);
  rebased.snapshots.push_back({latest->id, file, file});
  return rebased;
}

bool is_lake_location_property(std::string_view key) { return strom::contains(kLakeLocationKeys, key); }

void remove_lake_locations(TableRegistration& registration, bool is_renamed) {
  for (const std::string_view key : kLakeLocationKeys) registration.custom_properties.erase(key);
  if (is_renamed) erase_options(registration.properties, Restored::kUnderSameName);
}

Status check_lake_not_shared(const LakeTableNode& node, const TablePath& path, std::string_view action) {
  if (!node.is_shared) return {};
  return make_error(ErrorCode::kInvalidTable,
                    "cannot {0} the lake table of {1}: this cluster was restored from a copy, and the "
                    "original cluster may still use that lake table. If the original will never run again, "
                    "run `strom lake repair {1} --take-over --yes` first",
                    action, path);
}

}  // namespace strom::model
