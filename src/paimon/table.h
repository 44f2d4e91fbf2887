// Table: a Paimon table as a columnar::LakeTable. One thread at a time.
#pragma once

#include "columnar/lake_table.h"
#include "paimon/commit.h"
#include "paimon/pin.h"

namespace strom::paimon {

class Table final : public columnar::LakeTable {
 public:
  // Without a schema, it is a table of columnar::Catalog::open_for_queries().
  Table(std::shared_ptr<TableDirectory> directory, TableSchemaPtr schema, model::TableInfo table)
      : for_queries_(schema == nullptr),
        directory_(std::move(directory)),
        schema_(std::move(schema)),
        table_(std::move(table)),
        descriptor_(table_.descriptor()) {}

  Result<std::optional<lake::TieringSnapshot>> refresh() override;
  lake::LakeHead head() const override;
  std::optional<int64_t> row_count() const override;
  size_t cached_bytes() const override { return directory_->cached_bytes() + head_.cached_bytes(); }
  Result<std::optional<lake::TieringSnapshot>> tiering_snapshot(int64_t id) override;
  Status visit_history(const std::function<bool(lake::SnapshotSummary)>& visit) override;
  void set_owner(std::string owner) override { owner_ = std::move(owner); }
  std::string changelog() const override { return head_.latest ? head_.latest->changelog : ""; }
  void set_row_scope(const lake::RowScope& scope) override { directory_->set_rows(scope); }
  void set_threads(size_t threads) override { threads_ = threads; }
  Result<bool> discard_stale_commit() override;
  Result<bool> evolved_since_snapshot() override;
  Status check_columns() override;
  bool has_system_columns() const override;
  Result<std::unique_ptr<columnar::Transaction>> begin() override;
  Result<std::unique_ptr<columnar::Transaction>> compact(const std::function<bool()>& stop) override;
  Result<columnar::PendingRemoval> remove_rows(const columnar::RowRemoval& removal) override;
  Status pin(std::optional<int64_t> snapshot) override;
  Status expire(int64_t registered) override;
  Status remove_orphans(int64_t older_than_ms) override;
  Result<std::vector<columnar::Split>> plan(int64_t snapshot,
                                            const std::vector<columnar::ColumnRange>& ranges) override;
  Result<std::vector<columnar::Split>> plan_verified(int64_t snapshot) override;
  Result<std::vector<columnar::Split>> plan_detached(const std::string& offsets_file_name) override;

 private:
  Result<Snapshot> snapshot_to_plan(int64_t snapshot) const;
  // Until `due_ms`, expiry has nothing to do for this state of the table.
  struct IdleExpiry {
    std::optional<lake::TieringSnapshot> registered;
    int64_t latest_id = 0;
    TableSchemaPtr schema;
    int64_t due_ms = 0;
  };

  Result<TableVersion> writable_version();

  // Refreshes the head, and returns a schema that is no older than any file of its snapshot.
  Result<TableSchemaPtr> refresh_head();

  const bool for_queries_;
  std::shared_ptr<TableDirectory> directory_;
  TableSchemaPtr schema_;
  model::TableInfo table_;
  model::TableDescriptor descriptor_;
  TableHead head_;
  std::pair<TableSchemaPtr, std::optional<lake::TieringSnapshot>> tiered_fields_as_of_;
  lake::LakeFields tiered_fields_;  // of the newest tiering snapshot, if the column map needs them
  std::optional<bool> has_tags_;    // or branches; looked up only while the main branch is empty
  std::string owner_;
  size_t threads_ = 1;
  Pin pin_;
  IdleExpiry idle_expiry_;
};

}  // namespace strom::paimon
