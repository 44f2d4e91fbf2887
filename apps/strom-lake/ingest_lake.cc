#include "ingest_lake.h"

#include <map>

#include "columnar/dropped_tables.h"
#include "model/lake_path.h"
#include "model/store_settings.h"
#include "tier/warehouse.h"

namespace strom::app {

namespace {

class IngestLake final : public ingest::LakeAccess {
 public:
  IngestLake(async::Runtime& runtime, model::Properties options)
      : runtime_(runtime), options_(std::move(options)) {}

  model::LakeFormat default_format() const override {
    return model::setting_or(options_, "datalake.format") == "iceberg" ? model::LakeFormat::kIceberg
                                                                       : model::LakeFormat::kPaimon;
  }

  Status check_new_table(model::LakeFormat format, const model::TablePath& path,
                         const model::TableDescriptor& descriptor) override {
    Status checked = STROM_TRY(catalog(format))
                         ->check_new_table(model::lake_path(path, descriptor.properties), descriptor);
    if (checked.code() != ErrorCode::kLakeTableAlreadyExist) return checked;
    return reword(
        checked.error(),
        "{}. Use another table name. If it belongs to a dropped table, `strom table purge {}` deletes it",
        checked.error().message, path);
  }

  Result<std::optional<std::string>> owner(model::LakeFormat format, const model::TablePath& path) override {
    const auto found = STROM_TRY(STROM_TRY(catalog(format))->ownership(path));
    return found ? std::optional(found->owner) : std::nullopt;
  }

  // The Flink job records no owner.
  Status move_unowned_aside(const model::TableInfo& table) override {
    if (!table.options.lake_format || !table.options.lake_enabled) return {};
    columnar::Catalog* lake = STROM_TRY(catalog(*table.options.lake_format));
    const model::TablePath path = model::lake_path(table.path, table.properties);
    const auto found = STROM_TRY(lake->ownership(path));
    if (!found || !found->owner.empty()) return {};
    const columnar::DroppedName name{path, fmt::format("{}_{}", table.table_id, table.created.value)};
    // The server handles an empty lake table, unless an interrupted move has emptied it.
    if (!found->has_snapshots && !STROM_TRY(lake->dropped_tables()->find(name))) return {};
    return lake->dropped_tables()->move_away(name);
  }

 private:
  Result<columnar::Catalog*> catalog(model::LakeFormat format) {
    tier::Warehouse& warehouse = warehouses_[format];
    if (warehouse.catalog == nullptr) warehouse = STROM_TRY(tier::open_warehouse(runtime_, format, options_));
    return warehouse.catalog.get();
  }

  async::Runtime& runtime_;
  const model::Properties options_;
  std::map<model::LakeFormat, tier::Warehouse> warehouses_;
};

}  // namespace

std::unique_ptr<ingest::LakeAccess> make_ingest_lake(async::Runtime& runtime, model::Properties options) {
  return std::make_unique<IngestLake>(runtime, std::move(options));
}

}  // namespace strom::app
