#include "iceberg/table.h"

#include "base/strings.h"
#include "iceberg/evolution.h"
#include "iceberg/expiry.h"
#include "iceberg/layout.h"
#include "iceberg/lineage.h"
#include "iceberg/scan.h"
#include "iceberg/transaction.h"
#include "model/lake_path.h"

namespace strom::iceberg {
namespace {

// A snapshot is in memory both as JSON and parsed, with about 20 entries in its summary.
constexpr size_t kSnapshotBytes = size_t{8} << 10;
constexpr int64_t kMaxPlausibleRows = int64_t{1} << 62;

class IcebergTable final : public columnar::LakeTable {
 public:
  IcebergTable(Metastore& metastore, lake::Store& store, const model::TableInfo& table, bool for_queries)
      : for_queries_(for_queries),
        state_(std::make_shared<TableState>(TableState{
            TableHandle(metastore, store, model::lake_path(table.path, table.properties)), nullptr})),
        info_(table),
        table_(table.descriptor()) {}

  Result<std::optional<lake::TieringSnapshot>> refresh() override {
    const MetadataPtr metadata = STROM_TRY(state_->handle.poll());
    const Snapshot* current = metadata->current();
    // A snapshot's ancestry never changes, but the evidence for it can expire.
    if (current == nullptr || current->id != head_.current || metadata->uuid != state_->base->uuid) {
      const Lineage lineage = STROM_TRY(trace_lineage(state_->handle, *metadata));
      head_.tiering = lineage.tiering;
      head_.whole_history = lineage.whole_history;
    }
    head_.current = current == nullptr ? std::nullopt : std::optional(current->id);
    head_.has_snapshots = !metadata->snapshots.empty();
    head_.owner = metadata->owner();
    state_->base = metadata;
    return head_.tiering;
  }

  lake::LakeHead head() const override { return head_; }

  std::optional<int64_t> row_count() const override {
    const Snapshot* current = state_->base->current();
    const auto total = [current](const char* key) -> std::optional<int64_t> {
      if (current == nullptr || !current->summary.contains(key)) return std::nullopt;
      const std::optional<int64_t> count = parse_integer(current->summary.at(key));
      return count >= 0 && count <= kMaxPlausibleRows ? count : std::nullopt;
    };
    const std::optional<int64_t> records = total("total-records");
    if (!records) return std::nullopt;
    return *records - std::min(*records, total("total-position-deletes").value_or(0));
  }

  size_t cached_bytes() const override {
    const MetadataPtr& latest = state_->handle.latest();
    const size_t snapshots =
        state_->base->snapshots.size() + (latest != state_->base ? latest->snapshots.size() : 0);
    return state_->handle.cached_bytes() + snapshots * kSnapshotBytes;
  }

  Result<std::optional<lake::TieringSnapshot>> tiering_snapshot(int64_t id) override {
    const MetadataPtr metadata = for_queries_ ? state_->base : STROM_TRY(state_->handle.poll());
    const Snapshot* snapshot = metadata->snapshot(id);
    return snapshot != nullptr && snapshot->is_tiering() ? std::optional(snapshot->tiering()) : std::nullopt;
  }

  Status visit_history(const std::function<bool(lake::SnapshotSummary)>& visit) override {
    const MetadataPtr metadata = state_->base;
    const Snapshot* snapshot = metadata->current();
    // Corrupt parents may loop.
    for (size_t left = metadata->snapshots.size(); snapshot != nullptr && left > 0; --left) {
      const StringMap& summary = snapshot->summary;
      lake::SnapshotSummary found{.id = snapshot->id, .time_ms = snapshot->timestamp_ms};
      if (summary.contains("operation")) found.operation = summary.at("operation");
      if (summary.contains("total-records")) found.records = parse_integer(summary.at("total-records"));
      if (snapshot->is_tiering()) found.tiering = snapshot->tiering();
      if (summary.contains(lake::kSourcePositionProperty))
        found.source_position = summary.at(lake::kSourcePositionProperty);
      if (!visit(std::move(found))) break;
      snapshot = metadata->snapshot(snapshot->parent);
    }
    return {};
  }

  void set_owner(std::string owner) override { state_->owner = std::move(owner); }

  std::string changelog() const override { return changelog_of(*state_->base); }
  void set_row_scope(const lake::RowScope& scope) override { state_->rows = scope; }
  void set_threads(size_t threads) override { state_->threads = threads; }

  Result<bool> discard_stale_commit() override {
    return discard_stale_snapshot(state_->handle, state_->owner);
  }

  Result<bool> evolved_since_snapshot() override {
    const Metadata& metadata = *state_->base;
    const Snapshot* newest = metadata.newest_tiering_snapshot();
    return newest != nullptr && metadata.properties.contains(lake::kColumnMapProperty) &&
           newest->schema_id.value_or(metadata.schema.id) != metadata.schema.id;
  }

  Status check_columns() override { return lake::check_mapped_columns(lake_columns(*state_->base), info_); }

  bool has_system_columns() const override {
    const auto has = [this](std::string_view name) { return state_->base->schema.find(name) != nullptr; };
    return has(kBucketField) && has(kOffsetField) && has(kTimestampField);
  }

  Result<std::unique_ptr<columnar::Transaction>> begin() override {
    return std::unique_ptr<columnar::Transaction>(STROM_TRY(new_transaction(table_.has_primary_key())));
  }

  Result<std::unique_ptr<columnar::Transaction>> compact(const std::function<bool()>& stop) override {
    auto transaction = STROM_TRY(new_transaction(true));
    if (!STROM_TRY(transaction->compact(stop))) transaction.reset();
    return std::unique_ptr<columnar::Transaction>(std::move(transaction));
  }

  Result<std::unique_ptr<columnar::Transaction>> expire_partitions(
      const columnar::PartitionNamer& name_of) override {
    const MetadataPtr metadata = state_->base;
    const auto retention = PartitionRetention::of(*metadata, info_, state_->handle.store().now_ms());
    if (!retention || metadata->current() == nullptr) return std::unique_ptr<columnar::Transaction>();
    const std::pair checked(metadata->current()->id, retention->cutoff_ms());
    if (nothing_expired_ == checked) return std::unique_ptr<columnar::Transaction>();
    auto transaction = STROM_TRY(new_transaction(true));
    if (!STROM_TRY(transaction->expire(*retention, info_, name_of))) {
      nothing_expired_ = checked;
      transaction.reset();
    }
    return std::unique_ptr<columnar::Transaction>(std::move(transaction));
  }

  Result<columnar::PendingRemoval> remove_rows(const columnar::RowRemoval& removal) override {
    auto transaction = STROM_TRY(new_transaction(true));
    const int64_t rows = STROM_TRY(transaction->remove_rows(removal, info_));
    return columnar::PendingRemoval{std::move(transaction), rows};
  }

  lake::ExpiredRows expired_rows() const override { return expired_rows_of(*state_->base, info_); }

  Status pin(std::optional<int64_t> snapshot) override {
    return snapshot && is_expired_ancestor(*snapshot) ? Status() : pin_.set(state_->handle, snapshot);
  }

  Status expire(int64_t registered) override {
    return is_expired_ancestor(registered) ? Status() : expire_snapshots(state_->handle, registered);
  }

  Status remove_orphans(int64_t older_than_ms) override {
    const MetadataPtr metadata = STROM_TRY(state_->handle.reload());
    return remove_orphan_files(state_->handle, STROM_TRY(Layout::of(*metadata, table_)), older_than_ms);
  }

  Result<std::vector<columnar::Split>> plan(int64_t snapshot,
                                            const std::vector<columnar::ColumnRange>& ranges) override {
    return plan_scan(state_->handle, info_, snapshot, ranges, for_queries_ ? state_->base : nullptr,
                     for_queries_ ? state_->rows : lake::RowScope());
  }

  Result<std::vector<columnar::Split>> plan_verified(int64_t snapshot) override {
    const MetadataPtr metadata = STROM_TRY(state_->handle.poll());
    if (metadata->snapshot(snapshot) == nullptr) return snapshot_not_found(state_->handle, snapshot);
    return plan_verified_scan(state_->handle, info_, *metadata->snapshot(snapshot));
  }

  Result<std::vector<columnar::Split>> plan_detached(const std::string& offsets_file_name) override {
    return plan_detached_scan(state_->handle, info_, offsets_file_name);
  }

 private:
  bool is_expired_ancestor(int64_t id) const {
    return head_.tiering && head_.tiering->id == id && state_->base->snapshot(id) == nullptr;
  }

  Result<Layout> writable_layout() const {
    const Metadata& metadata = *state_->base;
    if (metadata.format_version >= 3 && metadata.properties.contains("encryption.key-id")) {
      return make_error(ErrorCode::kInvalidTable,
                        "it has the property encryption.key-id, but Iceberg's table encryption is not "
                        "supported; use the store's encryption");
    }
    const lake::LakeColumns columns = lake_columns(metadata);
    STROM_TRY(lake::check_mapped_columns(columns, info_));
    STROM_TRY(lake::check_same_schema(columns, info_));
    STROM_TRY(iceberg::check_columns(metadata.schema, table_, metadata.properties));
    const auto format = metadata.properties.find("write.format.default");
    if (format != metadata.properties.end() && to_lower(format->second) != "parquet") {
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
    auto transaction = std::make_unique<SnapshotTransaction>(state_, std::move(*layout));
    if (needs_files) STROM_TRY(transaction->load_files());
    return transaction;
  }

  const bool for_queries_;
  std::shared_ptr<TableState> state_;
  model::TableInfo info_;
  model::TableDescriptor table_;
  lake::LakeHead head_;
  Pin pin_;
  std::optional<std::pair<int64_t, int64_t>> nothing_expired_;  // in this snapshot, at this cutoff
};

}  // namespace

Result<std::unique_ptr<columnar::LakeTable>> open_lake_table(Metastore& metastore, lake::Store& store,
                                                             const model::TableInfo& table) {
  std::unique_ptr<columnar::LakeTable> opened =
      std::make_unique<IcebergTable>(metastore, store, table, /*for_queries=*/false);
  STROM_TRY(opened->refresh());
  return opened;
}

std::unique_ptr<columnar::LakeTable> open_query_table(Metastore& metastore, lake::Store& store,
                                                      const model::TableInfo& table) {
  return std::make_unique<IcebergTable>(metastore, store, table, /*for_queries=*/true);
}

}  // namespace strom::iceberg
