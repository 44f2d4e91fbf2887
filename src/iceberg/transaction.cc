#include "iceberg/transaction.h"

#include "iceberg/bucket_writer.h"

namespace strom::iceberg {

SnapshotTransaction::SnapshotTransaction(std::shared_ptr<TableState> table, Layout layout, Buckets buckets)
    : table_(std::move(table)),
      pending_{.base = table_->base, .layout = std::move(layout), .owner = table_->owner},
      staged_(table_->handle.store(), pending_.layout.file_prefix),
      untouched_(std::move(buckets)) {}

Result<Partition> SnapshotTransaction::partition_of(const columnar::LakeBucket& bucket) const {
  const Layout& layout = pending_.layout;
  STROM_CHECK(bucket.partition.size() + (layout.has_bucket ? 1 : 0) == layout.spec.size(),
              "{} partition values", bucket.partition.size());
  Partition partition;
  for (size_t i = 0; i < bucket.partition.size(); ++i) {
    partition.push_back(to_datum(bucket.partition[i], layout.partition_type[i]));
    if (!is_null(partition.back())) continue;
    return make_error(
        ErrorCode::kCorruptRecord, "value {} of partition key '{}' does not fit the Iceberg type {}",
        format::debug_text(bucket.partition[i]), layout.spec[i].name, layout.partition_type[i].type_text());
  }
  if (layout.has_bucket) partition.emplace_back(int64_t{bucket.bucket});
  return partition;
}

Result<std::unique_ptr<columnar::BucketWriter>> SnapshotTransaction::write_bucket(
    const columnar::LakeBucket& bucket, columnar::WriteMode mode) {
  BucketFiles files{.partition = STROM_TRY(partition_of(bucket))};
  const std::string key = partition_key(files.partition);
  const std::scoped_lock lock(mutex_);
  if (!pending_.layout.key.empty() && !pending_.keyed_buckets.insert(key).second) {
    return make_error(ErrorCode::kInvalidTable,
                      "two partitions of table {} have the same partition values {}; drop one of them",
                      table_->handle.path(), format::debug_text(format::RowValue{bucket.partition}));
  }
  if (auto existing = untouched_.extract(key)) files = std::move(existing.mapped());
  ++unfinished_;
  has_writers_ = true;
  auto editor = std::make_unique<BucketEditor>(table_->handle.store(), staged_, pending_.layout, files);
  return make_bucket_writer(pending_.layout, std::move(editor), mode, [this](const BucketEditor& finished) {
    const std::scoped_lock finishing(mutex_);
    finished.report(pending_.changes);
    --unfinished_;
  });
}

Status SnapshotTransaction::remove_all() {
  const std::scoped_lock lock(mutex_);
  STROM_CHECK(!has_writers_ && !pending_.changes.is_compaction, "remove_all() must precede all writes");
  std::vector<FilePtr> removed;
  for (const ManifestFile& manifest : STROM_TRY(table_->handle.manifests(pending_.base->current()))) {
    if (manifest.spec_id != pending_.layout.spec_id || manifest.live_files() == 0) continue;
    const TableHandle::Files files = STROM_TRY(table_->handle.live_files(manifest));
    removed.insert(removed.end(), files->begin(), files->end());
  }
  pending_.changes = {.removed = std::move(removed), .removes_all = true};
  untouched_.clear();
  return {};
}

Result<bool> SnapshotTransaction::compact(const std::function<bool()>& stop) {
  Changes& changes = pending_.changes;
  changes.is_compaction = true;
  for (const auto& [key, files] : std::exchange(untouched_, {})) {
    if (stop()) break;
    BucketEditor editor(table_->handle.store(), staged_, pending_.layout, files);
    STROM_TRY(editor.normalize());
    STROM_TRY(editor.compact(stop));
    editor.report(changes);
  }
  return !changes.added.empty() || !changes.removed.empty();
}

Result<int64_t> SnapshotTransaction::commit(const std::string& offsets_path) {
  if (unfinished_ != 0) {
    return make_error(ErrorCode::kUnknownServerError,
                      "cannot commit to Iceberg table {}: {} buckets are unfinished", table_->handle.path(),
                      unfinished_);
  }
  // Some readers fail on a table that has any equality deletes, so idle buckets are converted too.
  for (const auto& [key, files] : untouched_) {
    if (files.is_normalized()) continue;
    BucketEditor editor(table_->handle.store(), staged_, pending_.layout, files);
    STROM_TRY(editor.normalize());
    editor.report(pending_.changes);
  }
  untouched_.clear();
  const Committed committed = STROM_TRY(commit_snapshot(table_->handle, pending_, staged_, offsets_path));
  if (committed.metadata->newest_tiering_snapshot() == committed.metadata->snapshot(committed.snapshot))
    table_->base = committed.metadata;
  return committed.snapshot;
}

}  // namespace strom::iceberg
