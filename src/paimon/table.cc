#include "paimon/table.h"

#include <algorithm>
#include <utility>

#include "async/thread_worker.h"
#include "base/strings.h"
#include "lake/caching_store.h"
#include "paimon/compaction.h"
#include "paimon/evolution.h"
#include "paimon/expiry.h"
#include "paimon/removal.h"
#include "paimon/resolution.h"
#include "paimon/scan.h"
#include "paimon/table_layout.h"
#include "paimon/vectors.h"

namespace strom::paimon {
namespace {

// Paimon's readers ignore the vectors of a table without the option.
Status check_vectors_apply(const TableVersion& version) {
  if (version.index->buckets.empty() || is_enabled(*version.schema, kVectorsOption)) return {};
  for (const auto& [bucket, files] : *version.files) {
    if (std::ranges::all_of(files, [](const DataFilePtr& file) { return file->vector == nullptr; })) continue;
    return make_error(
        ErrorCode::kInvalidTable,
        "Paimon table {} has deletion vectors, but another engine turned {} off, so its readers "
        "see deleted rows; set the option to true again there",
        version.directory->root(), kVectorsOption);
  }
  return {};
}

}  // namespace

// A query of a remote lake makes both listings at once, and repeats the second only if it came too early.
Result<TableSchemaPtr> Table::refresh_head() {
  if (!for_queries_ || !lake::CachingStore::is_remote(directory_->root())) {
    STROM_TRY(head_.refresh(*directory_));
    return directory_->latest_schema();
  }
  Result<TableSchemaPtr> schema = TableSchemaPtr();
  Status refreshed;
  {
    async::ThreadWorker beside(1, "schema");
    beside.submit([&] { schema = directory_->latest_schema(); });
    refreshed = head_.refresh(*directory_);
  }
  if (!schema) return schema;
  STROM_TRY(refreshed);
  return head_.latest && head_.latest->schema_id > (*schema)->id ? directory_->latest_schema() : schema;
}

Result<std::optional<lake::TieringSnapshot>> Table::refresh() {
  pin_.on_refresh();
  const TableSchemaPtr previous = std::exchange(schema_, STROM_TRY(refresh_head()));
  if (head_.latest || schema_ != previous) has_tags_.reset();
  if (!head_.latest && !has_tags_) has_tags_ = !STROM_TRY(tag_and_branch_paths(*directory_)).empty();
  if (auto state = std::pair(schema_, head_.tiering); state != tiered_fields_as_of_) {
    tiered_fields_ = STROM_TRY(load_lake_columns(*directory_, *schema_, table_)).tiered;
    tiered_fields_as_of_ = std::move(state);
  }
  return head_.tiering;
}

lake::LakeHead Table::head() const {
  return {.tiering = head_.tiering,
          .current = head_.latest ? std::optional(head_.latest->id) : std::nullopt,
          .has_snapshots = head_.latest || has_tags_.value_or(false),
          .whole_history = head_.whole_history,
          .owner = schema_->option(lake::kOwnerProperty)};
}

std::optional<int64_t> Table::row_count() const {
  if (!head_.latest) return std::nullopt;
  Status status;
  const int64_t rows = json::Object(head_.latest->stored, status).int64("totalRecordCount", kIds);
  return status ? std::optional(rows) : std::nullopt;
}

Result<std::optional<lake::TieringSnapshot>> Table::tiering_snapshot(int64_t id) {
  const std::optional<Snapshot> snapshot = STROM_TRY(directory_->snapshot(id));
  return snapshot ? snapshot->tiering() : std::nullopt;
}

Status Table::visit_history(const std::function<bool(lake::SnapshotSummary)>& visit) {
  for (std::optional<Snapshot> snapshot = head_.latest; snapshot;) {
    Status ignored;  // only a listing shows these members
    const json::Object members(snapshot->stored, ignored);
    std::string kind = members.has("commitKind") ? to_lower(members.text("commitKind")) : "";
    const int64_t id = snapshot->id;
    if (!visit({id, snapshot->time_ms, std::move(kind), members.optional_int64("totalRecordCount", kNumbers),
                snapshot->tiering(), snapshot->source_position}) ||
        id == 1)
      break;
    snapshot = STROM_TRY(directory_->snapshot(id - 1));
  }
  return {};
}

Result<bool> Table::discard_stale_commit() { return discard_stale_snapshot(*directory_, owner_); }

Result<bool> Table::evolved_since_snapshot() {
  if (head_.follows_removal()) return true;  // The next commit drops the statistics of the removed files.
  // A commit is also due if Paimon's readers may not see the rows of the current snapshot.
  if (head_.tiering && (has_key_vectors(*schema_) || head_.latest->index_manifest) &&
      STROM_TRY(is_resolved(*directory_, *head_.latest)) != has_key_vectors(*schema_))
    return true;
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

bool Table::has_system_columns() const {
  return schema_->find(columnar::kBucketColumn) != nullptr &&
         schema_->find(columnar::kOffsetColumn) != nullptr &&
         schema_->find(columnar::kTimestampColumn) != nullptr;
}

Result<TableVersion> Table::writable_version() {
  STROM_TRY(check_columns());
  STROM_TRY(lake::check_same_schema(lake_columns(*schema_), table_));
  STROM_TRY(check_writable(*schema_));
  STROM_TRY(check_layout(*schema_, descriptor_, ExtraColumns::kNullable));
  const TableOptions options = STROM_TRY(parse_options(*schema_));
  auto files = STROM_TRY(directory_->live_files(STROM_TRY(head_.manifests(*directory_))));
  const IndexManifestPtr index = STROM_TRY(directory_->index_manifest(head_.latest.value_or(Snapshot())));
  files = STROM_TRY(with_vectors(*directory_, *schema_, *index, std::move(files)));
  TableVersion version{directory_, schema_, options, head_, std::move(files), index, owner_};
  STROM_TRY(check_vectors_apply(version));
  if (options.key_vectors) STROM_TRY(load_resolved_files(version));
  return version;
}

Result<std::unique_ptr<columnar::Transaction>> Table::begin() {
  TableVersion base = STROM_TRY(writable_version());
  return std::unique_ptr<columnar::Transaction>(
      std::make_unique<Transaction>(std::move(base), /*compaction=*/false));
}

Result<std::unique_ptr<columnar::Transaction>> Table::compact(const std::function<bool()>& stop) {
  TableVersion base = STROM_TRY(writable_version());
  // The next round first resolves what other engines have committed.
  if (base.options.key_vectors && base.resolved != base.files)
    return std::unique_ptr<columnar::Transaction>();
  auto transaction = std::make_unique<Transaction>(std::move(base), /*compaction=*/true);
  STROM_TRY(compact_table(*transaction, stop, threads_));
  if (transaction->empty()) transaction.reset();
  return std::unique_ptr<columnar::Transaction>(std::move(transaction));
}

Result<columnar::PendingRemoval> Table::remove_rows(const columnar::RowRemoval& removal) {
  TableVersion base = STROM_TRY(writable_version());
  if (base.options.key_vectors && base.resolved != base.files) {
    return make_error(ErrorCode::kFencedTieringEpoch, "another engine committed to {} during this round",
                      directory_->root());
  }
  auto transaction = std::make_unique<Transaction>(std::move(base), /*compaction=*/false);
  const int64_t rows = STROM_TRY(remove_matching_rows(*transaction, removal));
  return columnar::PendingRemoval{std::move(transaction), rows};
}

Status Table::pin(std::optional<int64_t> snapshot) {
  return pin_.set(*directory_, head_, *schema_, snapshot);
}

Status Table::expire(int64_t registered) {
  STROM_TRY(check_writable(*schema_));
  const TableOptions options = STROM_TRY(parse_options(*schema_));
  // After a commit, the head is behind until the next refresh, and nothing is known about the new state.
  const bool is_current = head_.latest && head_.tiering && head_.tiering->id == registered;
  if (is_current && idle_expiry_.registered == head_.tiering && idle_expiry_.latest_id == head_.latest->id &&
      idle_expiry_.schema == schema_ && directory_->store().now_ms() < idle_expiry_.due_ms)
    return {};
  const int64_t due_ms =
      STROM_TRY(expire_snapshots(*directory_, *schema_, options, registered, head_.last_removal()));
  idle_expiry_ = is_current ? IdleExpiry{head_.tiering, head_.latest->id, schema_, due_ms} : IdleExpiry();
  return {};
}

Status Table::remove_orphans(int64_t older_than_ms) {
  return remove_orphan_files(*directory_, older_than_ms);
}

Result<Snapshot> Table::snapshot_to_plan(int64_t snapshot) const {
  if (for_queries_ && head_.latest && head_.latest->id == snapshot) return *head_.latest;
  std::optional<Snapshot> found = STROM_TRY(directory_->snapshot(snapshot));
  // The caller means the snapshot that refresh() returned, not one that has taken its ID since.
  if (!found || (head_.tiering && head_.tiering->id == snapshot && found->tiering() != head_.tiering)) {
    return make_error(ErrorCode::kLakeSnapshotNotExist,
                      "snapshot {} of Paimon table {} not found; it may have expired", snapshot,
                      directory_->root());
  }
  return *std::move(found);
}

Result<std::vector<columnar::Split>> Table::plan(int64_t snapshot,
                                                 const std::vector<columnar::ColumnRange>& ranges) {
  return plan_scan(directory_, table_, STROM_TRY(snapshot_to_plan(snapshot)), ranges,
                   for_queries_ ? schema_ : nullptr);
}

Result<std::vector<columnar::Split>> Table::plan_verified(int64_t snapshot) {
  return plan_verified_scan(directory_, table_, STROM_TRY(snapshot_to_plan(snapshot)));
}

Result<std::vector<columnar::Split>> Table::plan_detached(const std::string& offsets_file_name) {
  return plan_detached_scan(directory_, table_, offsets_file_name);
}

}  // namespace strom::paimon
