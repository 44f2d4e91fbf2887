#include "tier/dropped_lake.h"

#include <algorithm>

#include "base/logging.h"
#include "base/parse_integer.h"
#include "lake/store.h"
#include "model/lake_lineage.h"

namespace strom::tier {

namespace {

// One name in the catalog, and the dropped tables that had it.
class LakeName {
 public:
  using Table = model::DroppedLakes::Table;
  using Occupant = std::optional<columnar::LakeOwnership>;

  LakeName(columnar::Catalog& catalog, const model::DroppedLakes& dropped)
      : catalog_(catalog), dropped_(dropped), moved_(catalog.dropped_tables()) {}

  Status check_switch(const model::TableDescriptor& descriptor) {
    const columnar::DroppedName unused{dropped_.path, "0_0"};
    const Status valid = catalog_.staged(unused.key)->check_new_table(dropped_.path, descriptor);
    // The table that is replaced may still be staged itself.
    if (valid.code() != ErrorCode::kLakeTableAlreadyExist) STROM_TRY(Status(valid));
    const Occupant occupant = STROM_TRY(catalog_.ownership(dropped_.path));
    if (const Table* holder = STROM_TRY(holder_of(occupant))) {
      STROM_TRY(check_allowed(*holder));
    } else if (occupant) {
      STROM_TRY(catalog_.check_new_table(dropped_.path, descriptor));
      return Error{ErrorCode::kUnsupportedVersion, "the lake catalog has an empty table of its name"};
    }
    return moved_->check_can_move(unused);
  }

  Result<std::string> vacate(std::string_view unique) {
    const Occupant occupant = STROM_TRY(catalog_.ownership(dropped_.path));
    for (const Table& table : dropped_.tables) {
      if (!occupant) STROM_TRY(discard_staged(table));
    }
    if (const Table* holder = STROM_TRY(holder_of(occupant))) {
      // A new table can reuse an empty lake table, which a catalog's administrator may have made for it.
      const Status moved = move_away(*holder);
      if (!moved.ok() && !occupant->owner.empty()) return moved.error();
    }
    for (const Table& table : dropped_.tables) {
      const auto moved = STROM_TRY(moved_->find(name_of(table)));
      if (moved && moved->former_location.empty()) break;
      if (moved && moved->former_location.ends_with("/" + dropped_.path.table))
        return fmt::format("{}-{}", moved->former_location, unique);
    }
    return std::string();
  }

  Status move_back(model::TableId id) {
    const Table& table = entry(id);
    const Occupant occupant = STROM_TRY(catalog_.ownership(dropped_.path));
    for (const Table& other : dropped_.tables) {
      if (!occupant && &other != &table) STROM_TRY(discard_staged(other));
    }
    const Table* holder = STROM_TRY(holder_of(occupant));
    if (holder != nullptr && holder != &table) STROM_TRY(move_away(*holder));
    if (!STROM_TRY(moved_->find(name_of(table)))) return {};
    STROM_TRY(check_allowed(table));
    if (occupant && holder == nullptr) {
      if (!is_blank(*occupant)) {
        return make_error(ErrorCode::kLakeTableAlreadyExist, "another lake table is named {}. {}",
                          dropped_.path, removal_advice(occupant));
      }
      STROM_TRY(purge_occupant(*occupant));
    }
    STROM_TRY(moved_->move_back(name_of(table)));
    log_info("tier", "moved a lake table back table={} id={}", dropped_.path, id);
    return {};
  }

  Status publish(model::TableId id) {
    const Table& table = entry(id);
    const Occupant staged = STROM_TRY(catalog_.staged(name_of(table).key)->ownership(dropped_.path));
    if (!staged || !staged->has_snapshots || !is_owner(table, staged->owner)) return {};
    STROM_TRY(check_allowed(table));
    return moved_->publish(name_of(table));
  }

  Result<model::DroppedLakeOutcome> purge(model::TableId id) {
    const Table& table = entry(id);
    const Occupant occupant = STROM_TRY(catalog_.ownership(dropped_.path));
    if (!occupant) STROM_TRY(discard_staged(table));
    const bool is_in_place =
        STROM_TRY(holder_of(occupant)) == &table && !(dropped_.is_in_use && is_blank(*occupant));
    const bool is_moved = STROM_TRY(moved_->find(name_of(table))).has_value();
    if (!is_in_place && !is_moved) {
      return model::DroppedLakeOutcome{.is_unstamped = occupant && occupant->owner.empty() &&
                                                       occupant->has_snapshots && !dropped_.is_in_use};
    }
    STROM_TRY(check_allowed(table));
    if (is_in_place) STROM_TRY(purge_occupant(*occupant));
    if (is_moved) STROM_TRY(moved_->purge(name_of(table)));
    log_info("tier", "purged a lake table table={} id={}", dropped_.path, id);
    return model::DroppedLakeOutcome();
  }

  Result<model::DroppedLakeOutcome> purge_orphan(std::optional<model::TableId> id) {
    const Occupant occupant = STROM_TRY(catalog_.ownership(dropped_.path));
    const std::optional<model::TableId> orphan = orphan_id(occupant);
    if (!orphan || (id && id != orphan)) return model::DroppedLakeOutcome();
    STROM_TRY(purge_occupant(*occupant));
    log_info("tier", "purged a lake table table={} id={}", dropped_.path, *orphan);
    return model::DroppedLakeOutcome{.orphan = orphan};
  }

  std::string removal_advice(const Occupant& occupant) const {
    const std::optional<model::TableId> orphan = orphan_id(occupant);
    if (!orphan)
      return "It is not known to belong to this cluster, so only another engine can rename or delete it";
    return fmt::format("It belongs to a dropped table, and `strom table purge {} --id {}` deletes it",
                       dropped_.path, *orphan);
  }

 private:
  static bool is_blank(const columnar::LakeOwnership& table) {
    return table.owner.empty() && !table.has_snapshots;
  }

  const Table& entry(model::TableId id) const {
    const auto found = std::ranges::find(dropped_.tables, id, &Table::id);
    STROM_CHECK(found != dropped_.tables.end(), "table {} is not among the dropped ones", id);
    return *found;
  }

  columnar::DroppedName name_of(const Table& table) const {
    return hidden_name(dropped_.path, table.id, table.created);
  }

  bool is_owner(const Table& table, const std::string& owner) const {
    return model::is_same_lake_owner(owner, model::lake_owner(dropped_.cluster, table.id, table.created));
  }

  // All rows of a staged table are also on the servers, or in the place that it is being moved to or from.
  Status discard_staged(const Table& table) {
    Status allowed;
    STROM_TRY(catalog_.staged(name_of(table).key)->purge_table(dropped_.path, [&](const std::string& owner) {
      if (!owner.empty() && !is_owner(table, owner)) return false;
      allowed = check_allowed(table);
      return allowed.ok();
    }));
    return allowed;
  }

  const Table* stamped_holder(const columnar::LakeOwnership& occupant) const {
    const auto found = std::ranges::find_if(
        dropped_.tables, [&](const Table& table) { return is_owner(table, occupant.owner); });
    return occupant.owner.empty() || found == dropped_.tables.end() ? nullptr : &*found;
  }

  // Null unless the lake table that has the name is a dropped table's.
  Result<const Table*> holder_of(const Occupant& occupant) {
    const Table* none = nullptr;
    if (!occupant || dropped_.tables.empty()) return none;
    if (!is_blank(*occupant)) return stamped_holder(*occupant);
    const Table& latest = dropped_.tables.back();
    return STROM_TRY(moved_->find(name_of(latest))) ? none : &latest;
  }

  // A copy of a cluster can have the original's ID, but not its remote directory.
  std::optional<model::TableId> orphan_id(const Occupant& occupant) const {
    const std::string prefix = dropped_.cluster + "/";
    if (!occupant || dropped_.is_in_use || !occupant->owner.starts_with(prefix) ||
        stamped_holder(*occupant) != nullptr)
      return std::nullopt;
    if (!occupant->offsets_path.empty() &&
        !lake::normalize_path(occupant->offsets_path)
             .starts_with(lake::normalize_path(dropped_.remote_root) + "/"))
      return std::nullopt;
    const std::string_view stamp = std::string_view(occupant->owner).substr(prefix.size());
    const auto id = parse_integer<int64_t>(stamp.substr(0, stamp.find('@')));
    return id ? std::optional(model::TableId(*id)) : std::nullopt;
  }

  static Status check_allowed(const Table& table) {
    return table.refusal.empty() ? Status() : Error{ErrorCode::kInvalidTable, table.refusal};
  }

  Status move_away(const Table& table) {
    STROM_TRY(check_allowed(table));
    const Status moved = moved_->move_away(name_of(table));
    if (!moved.ok()) {
      return reword(
          moved.error(),
          "failed to move the lake table of the dropped table with ID {0} out of the way: {1}. Retry, or "
          "delete it with `strom table purge` and --id {0}",
          table.id, moved.error().message);
    }
    log_info("tier", "moved a dropped table's lake table table={} id={}", dropped_.path, table.id);
    return {};
  }

  Status purge_occupant(const columnar::LakeOwnership& occupant) {
    return catalog_.purge_table(dropped_.path,
                                [&](const std::string& owner) { return owner == occupant.owner; });
  }

  columnar::Catalog& catalog_;
  const model::DroppedLakes& dropped_;
  const std::unique_ptr<columnar::DroppedTables> moved_;
};

}  // namespace

columnar::DroppedName hidden_name(model::TablePath lake_path, model::TableId id, model::Timestamp created) {
  return {std::move(lake_path), fmt::format("{}_{}", id, created.value)};
}

Status check_lake_switch(columnar::Catalog& catalog, const model::DroppedLakes& dropped,
                         const model::TableDescriptor& descriptor) {
  return LakeName(catalog, dropped).check_switch(descriptor);
}

Result<std::string> vacate_lake_name(columnar::Catalog& catalog, const model::DroppedLakes& dropped,
                                     std::string_view unique) {
  if (dropped.tables.empty()) return std::string();
  return LakeName(catalog, dropped).vacate(unique);
}

Status move_lake_table_back(columnar::Catalog& catalog, const model::DroppedLakes& dropped,
                            model::TableId table) {
  return LakeName(catalog, dropped).move_back(table);
}

Status publish_lake_table(columnar::Catalog& catalog, const model::DroppedLakes& dropped,
                          model::TableId table) {
  return LakeName(catalog, dropped).publish(table);
}

Status purge_blank_lake_table(columnar::Catalog& catalog, const model::TablePath& path) {
  const auto occupant = STROM_TRY(catalog.ownership(path));
  if (!occupant || occupant->has_snapshots) return {};
  return catalog.purge_table(path, [](const std::string& owner) { return owner.empty(); });
}

Result<model::DroppedLakeOutcome> purge_lake_table(columnar::Catalog& catalog,
                                                   const model::DroppedLakes& dropped, model::TableId table) {
  return LakeName(catalog, dropped).purge(table);
}

Result<model::DroppedLakeOutcome> purge_orphan_lake_table(columnar::Catalog& catalog,
                                                          const model::DroppedLakes& dropped,
                                                          std::optional<model::TableId> table) {
  return LakeName(catalog, dropped).purge_orphan(table);
}

std::string existing_lake_table_advice(columnar::Catalog& catalog, const model::DroppedLakes& dropped,
                                       const model::TablePath& table) {
  const auto occupant = catalog.ownership(dropped.path);
  return fmt::format(
      "{0}. Otherwise use another table name. To keep the rows of a dropped table, create the table with "
      "table.datalake.format={1} but without table.datalake.enabled, run `strom lake repair {2} --take-over "
      "--yes`, and enable the lake",
      LakeName(catalog, dropped).removal_advice(occupant.ok() ? *occupant : std::nullopt),
      to_string(dropped.format), table);
}

}  // namespace strom::tier
