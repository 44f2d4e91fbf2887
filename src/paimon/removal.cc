#include "paimon/removal.h"

#include <algorithm>

#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "base/contains.h"
#include "paimon/compaction.h"
#include "paimon/data_reader.h"
#include "paimon/scan.h"
#include "paimon/vectors.h"

namespace strom::paimon {
namespace {

using columnar::Batch;
using columnar::RowRemoval;

class BucketRemoval {
 public:
  BucketRemoval(WriteContext& context, const RowRemoval& removal, const DataFiles& files)
      : context_(context), base_(context.base), removal_(removal), files_(files) {}

  int64_t removed_rows() const { return removed_rows_; }
  const Rewrite& rewrite() const { return rewrite_; }

  // Only the versions of a key must be read to count its row once.
  Status drop_files() {
    rewrite_.record(files_, {});
    if (context_.layout.keys.empty() || base_.options.key_vectors) {
      for (const DataFilePtr& file : files_)
        removed_rows_ += file->rows - STROM_TRY(count_deleted_rows(*file));
      return {};
    }
    std::vector<std::string> names = context_.layout.keys;
    names.insert(names.end(), {kSequenceColumn, kKindColumn});
    for (const Section& section : STROM_TRY(key_sections(*base_.schema, files_))) {
      auto rows =
          STROM_TRY(read_merged(*base_.directory, *base_.schema, section, columns(names), Tombstones::kDrop));
      while (const Batch batch = STROM_TRY(rows())) {
        STROM_TRY(removal_.keep_going());
        removed_rows_ += batch->num_rows();
      }
    }
    return {};
  }

  Status rewrite_files(DataTarget target) {
    const DataFiles candidates =
        STROM_TRY(files_within(base_.directory, base_.schema, files_, removal_.ranges));
    if (candidates.empty()) return {};
    const RowFilter filter = [this](const Batch& rows) { return kept_rows(rows); };
    if (context_.layout.keys.empty()) {
      for (const DataFilePtr& file : candidates) {
        if (STROM_TRY(has_match(*file))) STROM_TRY(filter_file(context_, target, file, filter, rewrite_));
      }
      return {};
    }
    // No other file overlaps a section, so its rows can go to the highest level.
    target.level = static_cast<int32_t>(base_.options.levels - 1);
    for (Section& section : STROM_TRY(key_sections(*base_.schema, files_))) {
      if (STROM_TRY(has_match(section, candidates)))
        STROM_TRY(filter_section(context_, target, std::move(section), filter, rewrite_));
    }
    return {};
  }

 private:
  // In the order of FileLayout::records.
  columnar::SchemaPtr columns(const std::vector<std::string>& names) const {
    arrow::FieldVector fields = context_.layout.records->fields();
    std::erase_if(fields, [&](const auto& field) { return !contains(names, field->name()); });
    STROM_CHECK(fields.size() == names.size(), "LAKE-10: the lake table lacks a compared column");
    return arrow::schema(std::move(fields));
  }

  // The index manifest need not record the number.
  Result<int64_t> count_deleted_rows(const DataFile& file) const {
    if (file.vector == nullptr || file.vector->range.cardinality) return deleted_row_count(file);
    const std::vector<bool> deleted = STROM_TRY(read_deleted_rows(base_.directory->store(), file));
    return int64_t{std::count(deleted.begin(), deleted.end(), true)};
  }

  // Deleted rows and tombstones count too.
  Result<bool> has_match(DataFile file) const {
    file.vector = nullptr;
    auto rows = STROM_TRY(read_files(*base_.directory, *base_.schema,
                                     {std::make_shared<const DataFile>(std::move(file))},
                                     columns(removal_.columns), ReadPurpose::kScan, removal_.ranges));
    while (const Batch batch = STROM_TRY(rows())) {
      STROM_TRY(removal_.keep_going());
      if (contains(STROM_TRY(removal_.matches(batch)), true)) return true;
    }
    return false;
  }

  Result<bool> has_match(const Section& section, const DataFiles& candidates) const {
    for (const SortedRun& run : section) {
      for (const DataFilePtr& file : run) {
        if (contains(candidates, file) && STROM_TRY(has_match(*file))) return true;
      }
    }
    return false;
  }

  Result<Batch> kept_rows(const Batch& rows) {
    STROM_TRY(removal_.keep_going());
    const std::vector<bool> removed = STROM_TRY(removal_.removes(rows));
    std::vector<int32_t> kept;
    for (size_t row = 0; row < removed.size(); ++row) {
      if (!removed[row]) kept.push_back(static_cast<int32_t>(row));
    }
    removed_rows_ += rows->num_rows() - std::ssize(kept);
    if (kept.empty()) return rows->Slice(0, 0);
    return kept.size() == removed.size() ? rows : columnar::take(rows, kept);
  }

  WriteContext& context_;
  const TableVersion& base_;
  const RowRemoval& removal_;
  const DataFiles& files_;
  Rewrite rewrite_;
  int64_t removed_rows_ = 0;
};

}  // namespace

Result<int64_t> remove_matching_rows(Transaction& transaction, const RowRemoval& removal) {
  WriteContext& context = transaction.context();
  const TableSchema& schema = *context.base.schema;
  const model::DataType partition_type = schema.row_type(schema.partition_keys);
  int64_t removed = 0;
  for (const auto& [bucket, files] : *context.base.files) {
    const RowRemoval::Scope scope =
        removal.scope(STROM_TRY(decode_binary_row(partition_type, bucket.partition)));
    if (scope == RowRemoval::Scope::kNone) continue;
    BucketRemoval editor(context, removal, files);
    STROM_TRY(scope == RowRemoval::Scope::kAll
                  ? editor.drop_files()
                  : editor.rewrite_files(STROM_TRY(data_target(context, bucket))));
    if (editor.rewrite().removed.empty()) continue;
    if (scope == RowRemoval::Scope::kAll) {
      transaction.clear(bucket);
    } else {
      STROM_TRY(transaction.set_files(bucket, editor.rewrite().applied_to(files)));
    }
    removed += editor.removed_rows();
  }
  transaction.mark_as_removal();
  return removed;
}

}  // namespace strom::paimon
