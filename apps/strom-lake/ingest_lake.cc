#include "ingest_lake.h"

#include <map>

#include <arrow/record_batch.h>

#include "columnar/dropped_tables.h"
#include "columnar/offset_order.h"
#include "model/lake_path.h"
#include "model/store_settings.h"
#include "tier/lake_rows.h"
#include "tier/sighting.h"
#include "tier/warehouse.h"

namespace strom::app {

namespace {

class SnapshotHistory final : public ingest::LakeHistory {
 public:
  SnapshotHistory(std::unique_ptr<columnar::LakeTable> lake, const model::TableInfo& table)
      : lake_(std::move(lake)), schema_(columnar::row_schema(table.schema.columns())) {}

  Status plan(const model::TableInfo& table, int64_t snapshot) {
    for (auto& [name, all] :
         STROM_TRY(tier::splits_by_partition(table, STROM_TRY(lake_->plan_verified(snapshot))))) {
      std::map<int32_t, std::vector<columnar::Split>> buckets;
      for (columnar::Split& split : all) buckets[split.bucket].push_back(std::move(split));
      for (auto& [bucket, splits] : buckets) {
        for (columnar::Split& split : columnar::in_offset_order(std::move(splits))) {
          parts_.push_back({table.is_partitioned() ? std::optional(name) : std::nullopt, bucket, split.rows});
          splits_.push_back(std::move(split));
        }
      }
    }
    return {};
  }

  const std::vector<Part>& parts() const override { return parts_; }

  Result<std::vector<format::RowValue>> read(size_t part) override {
    if (std::exchange(open_part_, part) != part) stream_ = STROM_TRY(splits_.at(part).open(schema_));
    columnar::Batch batch = STROM_TRY(stream_());
    while (batch != nullptr && batch->num_rows() == 0) batch = STROM_TRY(stream_());
    std::vector<format::RowValue> rows(batch != nullptr ? static_cast<size_t>(batch->num_rows()) : 0);
    for (int column = 0; batch != nullptr && column < batch->num_columns(); ++column) {
      const std::shared_ptr<arrow::Array> values = batch->column(column);
      for (size_t row = 0; row < rows.size(); ++row)
        rows[row].fields.push_back(columnar::value_at(*values, static_cast<int64_t>(row)));
    }
    return rows;
  }

 private:
  const std::unique_ptr<columnar::LakeTable> lake_;
  const columnar::SchemaPtr schema_;
  std::vector<Part> parts_;
  std::vector<columnar::Split> splits_;
  std::optional<size_t> open_part_;
  columnar::BatchStream stream_;
};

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

  Result<bool> has_foreign_changes(const model::TableInfo& table) override {
    const tier::SightedTable sighted =
        STROM_TRY(tier::sight_table(*STROM_TRY(catalog(table.options.lake_format.value())), table, false));
    bool found = false;
    const auto look = [&found](const lake::SnapshotSummary& snapshot) {
      found = !snapshot.tiering && snapshot.may_change_rows();
      return !found;
    };
    if (sighted.lake != nullptr) STROM_TRY(sighted.lake->visit_history(look));
    return found;
  }

  Result<std::unique_ptr<ingest::LakeHistory>> open_history(const model::TableInfo& table,
                                                            const model::LakeRecord& record,
                                                            int64_t snapshot) override {
    tier::SightedTable sighted =
        STROM_TRY(tier::sight_table(*STROM_TRY(catalog(table.options.lake_format.value())), table, false));
    STROM_TRY(model::check_lineage(model::judge_lineage(record, record, sighted.seen), record, sighted.seen));
    if (sighted.lake == nullptr) return make_error(ErrorCode::kTableNotExist, "its lake table is missing");
    auto history = std::make_unique<SnapshotHistory>(std::move(sighted.lake), table);
    STROM_TRY(history->plan(table, snapshot));
    return std::unique_ptr<ingest::LakeHistory>(std::move(history));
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
