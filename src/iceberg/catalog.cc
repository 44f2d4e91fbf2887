#include "iceberg/catalog.h"

#include "base/strings.h"
#include "iceberg/copies.h"
#include "iceberg/evolution.h"
#include "iceberg/lineage.h"
#include "iceberg/table.h"
#include "iceberg/table_handle.h"
#include "lake/hidden_properties.h"
#include "model/lake_path.h"

namespace strom::iceberg {
namespace {

// What makes an existing Iceberg table fit the new table, or why nothing does.
Result<Updates> adoption(const Metadata& metadata, const model::TableDescriptor& table, bool allow_data) {
  if (!allow_data && !metadata.snapshots.empty())
    return make_error(ErrorCode::kInvalidTable, "it has snapshots");
  STROM_TRY(Layout::of(metadata, table));
  // Columns may have been added while the lake was disabled.
  Updates updates = STROM_TRY(alterations(metadata, table, table));
  STROM_TRY(check_columns(allow_data && updates.schema ? *updates.schema : metadata.schema, table,
                          metadata.properties));
  for (const char* key :
       {lake::kOwnerProperty, lake::kColumnMapProperty, kLastCommitProperty, kPreviousCommitProperty}) {
    if (!allow_data && metadata.properties.contains(key)) updates.remove_properties.emplace_back(key);
  }
  return updates;
}

Error adoption_failure(const model::TablePath& path, const Error& error) {
  if (error.code != ErrorCode::kInvalidTable) return error;
  return make_error(ErrorCode::kLakeTableAlreadyExist,
                    "Iceberg table {} already exists and cannot be reused ({})", path, error.message);
}

class IcebergCatalog final : public columnar::Catalog {
 public:
  IcebergCatalog(std::unique_ptr<Metastore> metastore, lake::Store& store)
      : metastore_(std::move(metastore)), store_(store) {}

  Status create_table(const model::TablePath& path, const model::TableDescriptor& descriptor,
                      bool allow_data) override {
    if (STROM_TRY(metastore_->create(path, STROM_TRY(new_table(descriptor))))) return {};
    TableHandle table(*metastore_, store_of(path), path);
    const auto adopted = table.update(
        [&](const MetadataPtr& metadata) { return adoption(*metadata, descriptor, allow_data); });
    return adopted.ok() ? Status() : adoption_failure(path, adopted.error());
  }

  Status check_new_table(const model::TablePath& path, const model::TableDescriptor& descriptor) override {
    STROM_TRY(new_table(descriptor));
    const Result<MetadataPtr> existing = metastore_->load(path, nullptr);
    if (!existing.ok()) return existing.code() == ErrorCode::kTableNotExist ? Status() : existing.error();
    const Result<Updates> adopted = adoption(**existing, descriptor, false);
    return adopted.ok() ? Status() : adoption_failure(path, adopted.error());
  }

  Status purge_table(const model::TablePath& path,
                     const std::function<bool(const std::string&)>& is_own) override {
    const Result<MetadataPtr> existing = metastore_->load(path, nullptr);
    if (!existing.ok()) return existing.code() == ErrorCode::kTableNotExist ? Status() : existing.error();
    const StringMap& properties = (*existing)->properties;
    const auto owner = properties.find(lake::kOwnerProperty);
    if (!is_own(owner == properties.end() ? "" : owner->second)) return {};
    return metastore_->purge(path, **existing);
  }

  Result<std::optional<columnar::LakeOwnership>> ownership(const model::TablePath& path) override {
    const Result<MetadataPtr> existing = metastore_->load(path, nullptr);
    if (existing.code() == ErrorCode::kTableNotExist) return std::optional<columnar::LakeOwnership>();
    if (!existing.ok()) return existing.error();
    columnar::LakeOwnership found{(*existing)->owner(), !(*existing)->snapshots.empty()};
    if (const Snapshot* tiered = (*existing)->newest_tiering_snapshot())
      found.offsets_path = tiered->tiering().offsets_path;
    return std::optional(std::move(found));
  }

  std::unique_ptr<columnar::DroppedTables> dropped_tables() override { return metastore_->dropped_tables(); }

  std::unique_ptr<columnar::Catalog> staged(const std::string& key) override {
    return std::make_unique<IcebergCatalog>(metastore_->staged(key), store_);
  }

  std::unique_ptr<lake::TableCopies> copies() override { return open_copies(*metastore_, store_); }

  Status alter_table(const model::TablePath& path, const model::TableDescriptor& previous,
                     const model::TableDescriptor& descriptor) override {
    TableHandle table(*metastore_, store_of(path), path);
    const auto altered = table.update(
        [&](const MetadataPtr& metadata) { return alterations(*metadata, previous, descriptor); });
    if (altered.ok()) return {};
    if (altered.code() != ErrorCode::kInvalidTable) return altered.error();
    return make_error(ErrorCode::kInvalidAlterTable, "cannot alter table {}: {}", path,
                      altered.error().message);
  }

  Status evolve_table(const model::TablePath& path, const lake::Evolution& evolution) override {
    TableHandle table(*metastore_, store_of(path), path);
    STROM_TRY(table.update([&](const MetadataPtr& metadata) -> Result<Updates> {
      Updates updates = STROM_TRY(evolution_updates(*metadata, evolution));
      for (std::string& key :
           lake::copied_secrets(metadata->properties, "iceberg.", evolution.descriptor.custom_properties))
        updates.remove_properties.push_back(std::move(key));
      return updates;
    }));
    return {};
  }

  Result<std::unique_ptr<columnar::LakeTable>> open_table(const model::TableInfo& table) override {
    return open_lake_table(*metastore_, store_of(model::lake_path(table.path, table.properties)), table);
  }

  Result<std::unique_ptr<columnar::LakeTable>> open_for_queries(const model::TableInfo& table,
                                                                const StoreWrapper& wrap) override {
    return open_query_table(*metastore_, wrap(store_of(model::lake_path(table.path, table.properties))),
                            table);
  }

 private:
  lake::Store& store_of(const model::TablePath& path) {
    lake::Store* own = metastore_->store_of(path);
    return own != nullptr ? *own : store_;
  }

  std::unique_ptr<Metastore> metastore_;
  lake::Store& store_;
};

Result<std::unique_ptr<Metastore>> open_metastore(const model::Properties& options, lake::Store& store,
                                                  std::shared_ptr<lake::Cloud> cloud) {
  const char* key = options.contains("catalog-impl") ? "catalog-impl" : "type";
  const std::string value = options.contains(key) ? *options.find(key) : "hadoop";
  const std::string type = to_lower(value);
  if (type == "hadoop" || value == "org.apache.iceberg.hadoop.HadoopCatalog")
    return open_hadoop_metastore(options, store);
  if (type == "rest" || value == "org.apache.iceberg.rest.RESTCatalog")
    return open_rest_metastore(options, store, std::move(cloud), webclient::make_http_client());
  return make_error(ErrorCode::kInvalidConfig,
                    "the Iceberg catalog '{}' (datalake.iceberg.{}) is not supported; valid values of "
                    "datalake.iceberg.type: hadoop, rest",
                    value, key);
}

}  // namespace

Result<std::unique_ptr<columnar::Catalog>> open_catalog(const model::Properties& options, lake::Store& store,
                                                        std::shared_ptr<lake::Cloud> cloud) {
  auto metastore = STROM_TRY(open_metastore(options, store, std::move(cloud)));
  return std::unique_ptr<columnar::Catalog>(std::make_unique<IcebergCatalog>(std::move(metastore), store));
}

}  // namespace strom::iceberg
