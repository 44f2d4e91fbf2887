#include "paimon/transaction.h"

#include <numeric>

#include <arrow/api.h>

#include "columnar/keys.h"
#include "format/change_type.h"
#include "paimon/data_reader.h"
#include "paimon/resolution.h"
#include "paimon/vectors.h"

namespace strom::paimon {
namespace {

using columnar::Batch;

class LogBucketWriter final : public columnar::BucketWriter {
 public:
  LogBucketWriter(Transaction& transaction, DataTarget target)
      : transaction_(transaction), data_(transaction.context(), std::move(target)) {}

  Status write(const Batch& changes) override { return data_.write(changes); }

  Status finish() override {
    transaction_.record({}, STROM_TRY(data_.finish()));
    return {};
  }

 private:
  Transaction& transaction_;
  DataWriter data_;
};

RowKind row_kind(format::ChangeType change) {
  switch (change) {
    case format::ChangeType::kUpdateBefore:
      return RowKind::kUpdateBefore;
    case format::ChangeType::kUpdateAfter:
      return RowKind::kUpdateAfter;
    case format::ChangeType::kDelete:
      return RowKind::kDelete;
    default:
      return RowKind::kInsert;
  }
}

template <class Array, class T>
std::shared_ptr<arrow::Array> array_of(std::vector<T> values) {
  const int64_t length = std::ssize(values);
  return std::make_shared<Array>(length, arrow::Buffer::FromVector(std::move(values)));
}

// Each write() becomes one sorted file of level 0. The changelog gets every change, in log order.
class KeyBucketWriter final : public columnar::BucketWriter {
 public:
  KeyBucketWriter(Transaction& transaction, const DataTarget& target)
      : transaction_(transaction),
        context_(transaction.context()),
        target_(target),
        next_sequence_(target.first_sequence),
        data_(context_, sorted_target(target)),
        changelog_(context_, changelog_target(target)) {}

  // Streaming readers see the rows go.
  Status delete_files(const DataFiles& files) {
    deleted_ = files;
    if (!context_.base.options.changelog) return {};
    const std::vector<Section> sections = STROM_TRY(key_sections(*context_.base.schema, files));
    for (const Section& section : sections) {
      auto rows = STROM_TRY(read_merged(*context_.base.directory, *context_.base.schema, section,
                                        context_.layout.records, Tombstones::kDrop));
      while (const Batch batch = STROM_TRY(rows())) {
        arrow::ArrayVector columns = batch->columns();
        columns[1] = array_of<arrow::Int8Array>(
            std::vector(static_cast<size_t>(batch->num_rows()), static_cast<int8_t>(RowKind::kDelete)));
        STROM_TRY(changelog_.write(
            arrow::RecordBatch::Make(batch->schema(), batch->num_rows(), std::move(columns))));
      }
    }
    return {};
  }

  Status write(const Batch& changes) override {
    constexpr size_t kSliceRows = 16'384;  // bounds the sorted copy
    const Batch records = STROM_TRY(to_records(changes));
    const std::vector<int32_t> rows =
        columnar::last_row_per_key(STROM_TRY(columnar::Keys::of(*records, context_.layout.keys)));
    if (rows.empty()) return {};
    if (context_.base.options.changelog) STROM_TRY(changelog_.write(records, rows.front(), rows.back()));
    for (std::span<const int32_t> rest = rows; !rest.empty();) {
      const auto slice = rest.first(std::min(rest.size(), kSliceRows));
      rest = rest.subspan(slice.size());
      STROM_TRY(data_.write(STROM_TRY(columnar::take(records, {slice.begin(), slice.end()}))));
    }
    const DataFiles written = STROM_TRY(data_.finish());
    added_.insert(added_.end(), written.begin(), written.end());
    return {};
  }

  Status finish() override {
    transaction_.record({}, {}, STROM_TRY(changelog_.finish()));
    if (deleted_.empty() && added_.empty()) return {};
    if (context_.base.options.key_vectors) return transaction_.resolve(target_, added_, !deleted_.empty());
    transaction_.record(deleted_, added_);
    return {};
  }

 private:
  static DataTarget sorted_target(DataTarget target) {
    target.single_file = true;
    return target;
  }
  static DataTarget changelog_target(DataTarget target) {
    target.kind = "changelog";
    return target;
  }

  Result<Batch> to_records(const Batch& changes) {
    const auto count = static_cast<size_t>(changes->num_rows());
    std::vector<int64_t> sequences(count);
    std::iota(sequences.begin(), sequences.end(), next_sequence_);
    next_sequence_ += changes->num_rows();
    std::vector<int8_t> kinds(count);
    const auto* types = changes->GetColumnByName(columnar::kChangeColumn)->data()->GetValues<int8_t>(1);
    for (size_t row = 0; row < count; ++row)
      kinds[row] = static_cast<int8_t>(row_kind(static_cast<format::ChangeType>(types[row])));
    arrow::ArrayVector columns = STROM_TRY(columnar::conform(changes, context_.layout.values))->columns();
    columns.insert(columns.begin(), {array_of<arrow::Int64Array>(std::move(sequences)),
                                     array_of<arrow::Int8Array>(std::move(kinds))});
    return arrow::RecordBatch::Make(context_.layout.records, changes->num_rows(), std::move(columns));
  }

  Transaction& transaction_;
  WriteContext& context_;
  DataTarget target_;
  int64_t next_sequence_;
  DataWriter data_;
  DataWriter changelog_;
  DataFiles deleted_;
  DataFiles added_;
};

// Rows that were hashed with another count would put one key into two buckets.
Status check_partition_bucket_count(const LiveFiles& files, const DataTarget& target) {
  for (auto at = files.lower_bound({target.bucket.partition, 0});
       at != files.end() && at->first.partition == target.bucket.partition; ++at) {
    if (at->second.empty()) continue;
    const int32_t found = at->second.front()->total_buckets;
    if (found <= 0 || found == target.total_buckets) return {};
    return make_error(ErrorCode::kInvalidTable,
                      "the Paimon partition has {} bucket{}, but the server's has {}; export its rows with "
                      "--no-lake, and replace the partition with INSERT OVERWRITE",
                      found, found == 1 ? "" : "s", target.total_buckets);
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<columnar::BucketWriter>> Transaction::write_bucket(const columnar::LakeBucket& bucket,
                                                                          columnar::WriteMode mode) {
  const TableSchema& schema = *context_.base.schema;
  BucketKey key{.bucket = context_.base.options.buckets < 0 ? 0 : bucket.bucket};
  key.partition = STROM_TRY(encode_binary_row(schema.row_type(schema.partition_keys), bucket.partition));
  DataTarget target = STROM_TRY(data_target(context_, key));
  if (context_.base.options.buckets > 0 && bucket.bucket_count > 0) {
    target.total_buckets = bucket.bucket_count;
    if (!starts_empty(key)) STROM_TRY(check_partition_bucket_count(*context_.base.files, target));
  }
  const DataFiles& existing = context_.base.files_of(key);
  if (!bucket.is_continued && !existing.empty()) {
    const std::scoped_lock lock(mutex_);
    changes_.source_changelog.clear();
  }
  for (const DataFilePtr& file : existing)
    target.first_sequence = std::max(target.first_sequence, file->max_sequence + 1);
  if (!schema.has_primary_key())
    return std::unique_ptr<columnar::BucketWriter>(
        std::make_unique<LogBucketWriter>(*this, std::move(target)));
  auto writer = std::make_unique<KeyBucketWriter>(*this, target);
  if (mode == columnar::WriteMode::kReplace && !starts_empty(key) && !existing.empty()) {
    STROM_TRY(writer->delete_files(existing));
    const std::scoped_lock lock(mutex_);
    changes_.overwrites = true;
  }
  return std::unique_ptr<columnar::BucketWriter>(std::move(writer));
}

// The files are not read for a changelog, since they may be what is broken.
Status Transaction::remove_all() {
  if (changes_.removes_all) return {};
  STROM_CHECK(empty() && !changes_.compaction, "remove_all() must precede all writes");
  changes_.removes_all = true;
  for (const auto& [bucket, files] : *context_.base.files) record(files, {});
  changes_.overwrites = !empty();
  return {};
}

void Transaction::clear(const BucketKey& bucket) {
  cleared_.insert(bucket.partition);
  record(context_.base.files_of(bucket), {});
}

Status Transaction::resolve(const DataTarget& target, const DataFiles& added, bool replaces) {
  DataFiles files;
  if (!replaces && !starts_empty(target.bucket)) files = STROM_TRY(reconcile_bucket(context_, target));
  files.insert(files.end(), added.begin(), added.end());
  return set_files(target.bucket, STROM_TRY(promote_level_zero(context_, target, std::move(files))));
}

Status Transaction::set_files(const BucketKey& bucket, const DataFiles& files) {
  const DataFiles& before = context_.base.files_of(bucket);
  DataFiles added = files_except(files, before);
  // Manifest entries are cached for later snapshots, which have other vectors.
  for (DataFilePtr& file : added) {
    if (file->vector == nullptr) continue;
    DataFile entry = *file;
    entry.vector = nullptr;
    file = std::make_shared<const DataFile>(std::move(entry));
  }
  record(starts_empty(bucket) ? DataFiles() : files_except(before, files), added);
  IndexFiles index = STROM_TRY(write_bucket_index(context_, bucket, files));
  const std::scoped_lock lock(mutex_);
  if (changes_.vectors.emplace(bucket, std::move(index)).second) return {};
  return make_error(ErrorCode::kFencedTieringEpoch, "one round wrote twice to bucket {} of a partition of {}",
                    bucket.bucket, context_.base.directory->root());
}

void Transaction::record(const DataFiles& deleted, const DataFiles& added, const DataFiles& changelog) {
  const std::scoped_lock lock(mutex_);
  for (const DataFilePtr& file : deleted) changes_.data.push_back({false, file});
  for (const DataFilePtr& file : added) changes_.data.push_back({true, file});
  for (const DataFilePtr& file : changelog) changes_.changelog.push_back({true, file});
}

Result<int64_t> Transaction::commit(const std::string& offsets_path) {
  const TableVersion& base = context_.base;
  for (const auto& [bucket, index] : base.index->buckets) {
    if (starts_empty(bucket)) changes_.vectors.try_emplace(bucket);
  }
  if (!changes_.removes_all && base.options.key_vectors) {
    for (const auto& [bucket, files] : *base.files) {
      if (starts_empty(bucket)) changes_.vectors.try_emplace(bucket);
      if (needs_resolution(base, bucket) && !changes_.vectors.contains(bucket))
        STROM_TRY(resolve(STROM_TRY(data_target(context_, bucket)), {}, false));
    }
  }
  return commit_changes(base, changes_, offsets_path, context_.files);
}

}  // namespace strom::paimon
