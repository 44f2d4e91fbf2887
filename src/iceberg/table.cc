#include "iceberg/table.h"

#include "iceberg/evolution.h"
#include "iceberg/expiry.h"
#include "iceberg/scan.h"
#include "iceberg/transaction.h"
#include "model/lake_path.h"

namespace strom::iceberg {
namespace {

class IcebergTable final : public columnar::LakeTable {
 public:
  IcebergTable(Metastore& metastore, lake::Store& store, const model::TableInfo& table)
      : state_(std::make_shared<TableState>(TableState{
            TableHandle(metastore, store, model::lake_path(table.path, table.properties)), nullptr})),
        info_(table),
        table_(table.descriptor()) {}

  Result<std::optional<lake::TieringSnapshot>> refresh() override {
    state_->base = STROM_TRY(state_->handle.reload());
    std::optional<lake::TieringSnapshot> result;
    if (const Snapshot* newest = state_->base->newest_tiering_snapshot())
      result = {newest->id, newest->summary.at(lake::kOffsetsProperty)};
    return result;
  }

  Result<bool> evolved_since_snapshot() override {
    const Metadata& metadata = *state_->base;
    const Snapshot* newest = metadata.newest_tiering_snapshot();
    return newest != nullptr && metadata.properties.contains(lake::kColumnMapProperty) &&
           newest->schema_id.value_or(metadata.schema.id) != metadata.schema.id;
  }

  Status check_columns() override { return lake::check_mapped_columns(lake_columns(*state_->base), info_); }

  Result<std::unique_ptr<columnar::Transaction>> begin() override {
    return std::unique_ptr<columnar::Transaction>(STROM_TRY(new_transaction(table_.has_primary_key())));
  }

  Result<std::unique_ptr<columnar::Transaction>> compact(const std::function<bool()>& stop) override {
    auto transaction = STROM_TRY(new_transaction(true));
    if (!STROM_TRY(transaction->compact(stop))) transaction.reset();
    return std::unique_ptr<columnar::Transaction>(std::move(transaction));
  }

  Status pin(std::optional<int64_t> snapshot) override { return pin_snapshot(state_->handle, snapshot); }

  Status expire(int64_t registered) override { return expire_snapshots(state_->handle, registered); }

  Status remove_orphans(int64_t older_than_ms) override {
    const MetadataPtr metadata = STROM_TRY(state_->handle.reload());
    return remove_orphan_files(state_->handle, STROM_TRY(Layout::of(*metadata, table_)), older_than_ms);
  }

  Result<std::vector<columnar::Split>> plan(int64_t snapshot,
                                            const std::vector<columnar::ColumnRange>& ranges) override {
    return plan_scan(state_->handle, info_, snapshot, ranges);
  }

 private:
  Result<Layout> writable_layout() const {
    const Metadata& metadata = *state_->base;
    const lake::LakeColumns columns = lake_columns(metadata);
    STROM_TRY(lake::check_mapped_columns(columns, info_));
    STROM_TRY(lake::check_same_schema(columns, info_));
    STROM_TRY(iceberg::check_columns(metadata.schema, table_, metadata.properties));
    const auto format = metadata.properties.find("write.format.default");
    if (format != metadata.properties.end() && lower_case(format->second) != "parquet") {
      return make_error(ErrorCode::kInvalidTable,
                        "write.format.default is '{}', but built-in tiering writes only Parquet; set it to "
                        "'parquet', or tier with Flink",
                        format->second);
    }
    return Layout::of(metadata, table_);
  }

  Result<std::unique_ptr<SnapshotTransaction>> new_transaction(bool needs_files) {
    TableHandle& handle = state_->handle;
    auto layout = writable_layout();
    if (!layout.ok()) {
      return make_error(ErrorCode::kInvalidTable, "cannot write table {}: {}", handle.path(),
                        layout.error().message);
    }
    Buckets buckets;
    if (needs_files)
      buckets = STROM_TRY(handle.buckets(STROM_TRY(handle.manifests(state_->base->current())), *layout));
    return std::make_unique<SnapshotTransaction>(state_, std::move(*layout), std::move(buckets));
  }

  std::shared_ptr<TableState> state_;
  model::TableInfo info_;
  model::TableDescriptor table_;
};

}  // namespace

Result<std::unique_ptr<columnar::LakeTable>> open_lake_table(Metastore& metastore, lake::Store& store,
                                                             const model::TableInfo& table) {
  std::unique_ptr<columnar::LakeTable> opened = std::make_unique<IcebergTable>(metastore, store, table);
  STROM_TRY(opened->refresh());
  return opened;
}

}  // namespace strom::iceberg
