#include "tier/sighting.h"

#include "model/lake_path.h"
#include "tier/descendant.h"

namespace strom::tier {

namespace {

constexpr int kMaxFileChecks = 5;

// Union reads use the tiering snapshot until it expires, and the next round builds on the current one.
Status check_tiered_files(columnar::LakeTable& lake, int64_t tiering, int64_t current) {
  STROM_TRY(lake.plan_verified(current));
  if (tiering == current || !STROM_TRY(lake.tiering_snapshot(tiering))) return {};
  const auto splits = lake.plan_verified(tiering);
  return splits.ok() || !STROM_TRY(lake.tiering_snapshot(tiering)) ? Status() : splits.error();
}

}  // namespace

model::LakeSighting sighting_of(columnar::LakeTable& lake) {
  const lake::LakeHead head = lake.head();
  model::LakeSighting seen{.current = head.current,
                           .has_snapshots = head.has_snapshots,
                           .whole_history = head.whole_history,
                           .owner = head.owner};
  if (head.tiering) {
    seen.snapshot = head.tiering->id;
    seen.offsets_path = head.tiering->offsets_path;
    if (!head.tiering->owner.empty()) seen.owner = head.tiering->owner;
  }
  if (const Status columns = lake.check_columns(); !columns.ok()) seen.damage = columns.error().message;
  return seen;
}

model::LakeSighting missing_table_sighting(const model::TableInfo& table) {
  return {.damage = fmt::format("the lake table {} does not exist",
                                model::lake_path(table.path, table.properties))};
}

Result<SightedTable> sight_table(columnar::Catalog& catalog, const model::TableInfo& table, bool files) {
  auto opened = catalog.open_table(table);
  if (opened.code() == ErrorCode::kTableNotExist) return SightedTable{.seen = missing_table_sighting(table)};
  SightedTable sighted{STROM_TRY(std::move(opened))};
  // Expiry may delete the files of a snapshot that a later one replaces meanwhile.
  std::optional<int64_t> suspect;
  for (int look = 1; sighted.seen.damage.empty(); ++look) {
    STROM_TRY(sighted.lake->refresh());
    sighted.seen = sighting_of(*sighted.lake);
    const model::LakeSighting& seen = sighted.seen;
    if (!files || !seen.damage.empty() || !seen.snapshot) break;
    const Status found =
        check_tiered_files(*sighted.lake, *seen.snapshot, seen.current.value_or(*seen.snapshot));
    if (found.ok()) break;
    if (found.code() != ErrorCode::kLakeSnapshotNotExist) return found.error();
    if (std::exchange(suspect, seen.current) != seen.current && look < kMaxFileChecks) continue;
    sighted.seen.damage = fmt::format("the lake table lacks files: {}", found.error().message);
    sighted.lacks_files = true;
  }
  return sighted;
}

Result<std::vector<columnar::Split>> plan_registered(columnar::LakeTable& lake,
                                                     const model::LakeRecord& record,
                                                     const std::vector<columnar::ColumnRange>& ranges) {
  const model::LakeSnapshotEntry& entry = *record.node.latest();
  const auto is_registered = [&](const std::optional<lake::TieringSnapshot>& snapshot) {
    return snapshot && model::is_registered_snapshot(entry, snapshot->id, snapshot->offsets_path);
  };
  // The Flink job may register the compaction that follows its commit, which has the same rows.
  const std::optional<lake::TieringSnapshot> newest = lake.head().tiering;
  if (is_registered(newest)) return plan_or_descendant(lake, newest->id, ranges);
  if (!record.has_names || is_registered(STROM_TRY(lake.tiering_snapshot(entry.id))))
    return lake.plan(entry.id, ranges);
  return make_error(ErrorCode::kLakeSnapshotNotExist, "snapshot {} has expired or was replaced", entry.id);
}

lake::Evolution evolution_of(const model::TableInfo& table, lake::Evolution::Mode mode, std::string owner) {
  lake::Evolution evolution{.mode = mode,
                            .table = lake::table_identity(table.table_id, table.created),
                            .schema_id = table.schema_id,
                            .descriptor = table.descriptor()};
  evolution.owner = std::move(owner);
  evolution.name = table.path.to_string();
  return evolution;
}

}  // namespace strom::tier
