#include "ingest_lake.h"

#include <map>

#include "model/lake_lineage.h"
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

  Status purge(const model::TableInfo& table) override {
    if (!table.options.lake_format || !table.properties.contains(model::kLakeEnabledKey)) return {};
    // The Flink job records no owner.
    const auto is_own = [&](const std::string& owner) {
      if (owner.empty()) return table.options.lake_enabled;
      return model::is_same_lake_owner(owner, model::lake_owner("", table.table_id, table.created));
    };
    return STROM_TRY(catalog(*table.options.lake_format))
        ->purge_table(model::lake_path(table.path, table.properties), is_own);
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
