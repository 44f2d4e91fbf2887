#include "paimon/table.h"

#include <algorithm>

#include "paimon/compaction.h"
#include "paimon/evolution.h"
#include "paimon/expiry.h"
#include "paimon/scan.h"
#include "paimon/table_layout.h"

namespace strom::paimon {

Result<std::optional<lake::TieringSnapshot>> Table::refresh() {
  STROM_TRY(head_.refresh(*directory_));
  // Second, so that no file of the snapshot has a later schema.
  schema_ = STROM_TRY(directory_->latest_schema());
  tiered_fields_ = STROM_TRY(load_lake_columns(*directory_, *schema_, table_)).tiered;
  return head_.tiering;
}

Result<bool> Table::evolved_since_snapshot() {
  if (!head_.tiering || !schema_->options.contains(lake::kColumnMapProperty)) return false;
  const std::optional<Snapshot> snapshot = head_.latest->id == head_.tiering->id
                                               ? head_.latest
                                               : STROM_TRY(directory_->snapshot(head_.tiering->id));
  if (!snapshot || snapshot->schema_id >= schema_->id) return false;
  const TableSchemaPtr committed = STROM_TRY(directory_->schema(snapshot->schema_id));
  return !std::ranges::equal(committed->fields, schema_->fields, {}, &Field::stored, &Field::stored);
}

Status Table::check_columns() {
  lake::LakeColumns columns = lake_columns(*schema_);
  columns.tiered = tiered_fields_;
  return lake::check_mapped_columns(columns, table_);
}

Result<TableVersion> Table::writable_version() {
  STROM_TRY(check_columns());
  STROM_TRY(lake::check_same_schema(lake_columns(*schema_), table_));
  STROM_TRY(check_writable(*schema_));
  STROM_TRY(check_layout(*schema_, descriptor_, ExtraColumns::kNullable));
  const TableOptions options = STROM_TRY(parse_options(*schema_));
  auto files = STROM_TRY(directory_->live_files(STROM_TRY(head_.manifests(*directory_))));
  return TableVersion{directory_, schema_, options, head_, std::move(files)};
}

Result<std::unique_ptr<columnar::Transaction>> Table::begin() {
  TableVersion base = STROM_TRY(writable_version());
  return std::unique_ptr<columnar::Transaction>(
      std::make_unique<Transaction>(std::move(base), /*compaction=*/false));
}

Result<std::unique_ptr<columnar::Transaction>> Table::compact(const std::function<bool()>& stop) {
  TableVersion base = STROM_TRY(writable_version());
  auto transaction = std::make_unique<Transaction>(std::move(base), /*compaction=*/true);
  STROM_TRY(compact_table(*transaction, stop));
  if (transaction->empty()) transaction.reset();
  return std::unique_ptr<columnar::Transaction>(std::move(transaction));
}

Status Table::pin(std::optional<int64_t> snapshot) { return pin_snapshot(*directory_, snapshot); }

Status Table::expire(int64_t registered) {
  STROM_TRY(check_writable(*schema_));
  const TableOptions options = STROM_TRY(parse_options(*schema_));
  return expire_snapshots(*directory_, *schema_, options, registered);
}

Status Table::remove_orphans(int64_t older_than_ms) {
  return remove_orphan_files(*directory_, older_than_ms);
}

Result<std::vector<columnar::Split>> Table::plan(int64_t snapshot,
                                                 const std::vector<columnar::ColumnRange>& ranges) {
  return plan_scan(directory_, table_, snapshot, ranges);
}

}  // namespace strom::paimon
