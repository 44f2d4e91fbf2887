#include "tier/lake_copy.h"

#include "model/lake_lineage.h"

namespace strom::tier {

namespace {

// Returns the snapshot that has the rows of the registered one, as a union read would choose it.
Result<int64_t> snapshot_to_copy(columnar::LakeTable& lake, const model::LakeSnapshotEntry& entry) {
  const auto is_registered = [&](const std::optional<lake::TieringSnapshot>& snapshot) {
    return snapshot && model::is_registered_snapshot(entry, snapshot->id, snapshot->offsets_path);
  };
  const std::optional<lake::TieringSnapshot> newest = STROM_TRY(lake.refresh());
  if (is_registered(newest)) {
    if (STROM_TRY(lake.tiering_snapshot(newest->id))) return newest->id;
    // Another engine has expired it, so its proven descendant stands in (LAKE-7).
    return lake.head().current.value_or(newest->id);
  }
  if (is_registered(STROM_TRY(lake.tiering_snapshot(entry.id)))) return entry.id;
  return make_error(ErrorCode::kLakeSnapshotNotExist,
                    "the registered snapshot {} has expired or was replaced", entry.id);
}

}  // namespace

Result<std::string> pin_for_copy(const Warehouse& warehouse, const model::TableInfo& table,
                                 const model::LakeTableNode& node) {
  if (node.latest() == nullptr) return std::string();
  const auto lake = STROM_TRY(warehouse.catalog->open_table(table));
  return warehouse.catalog->copies()->pin(table, STROM_TRY(snapshot_to_copy(*lake, *node.latest())));
}

Status visit_copy_files(const Warehouse& warehouse, const model::TableInfo& table,
                        std::string_view description, const lake::CopyVisitor& visit) {
  return description.empty() ? Status() : warehouse.catalog->copies()->visit_files(table, description, visit);
}

Status unpin_after_copy(const Warehouse& warehouse, const model::TableInfo& table) {
  const Status unpinned = warehouse.catalog->copies()->unpin(table);
  return unpinned.code() == ErrorCode::kTableNotExist ? Status() : unpinned;
}

}  // namespace strom::tier
