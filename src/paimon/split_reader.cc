#include "paimon/split_reader.h"

#include <algorithm>

#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "paimon/column_rules.h"
#include "paimon/vectors.h"

namespace strom::paimon {

using columnar::Batch;
using columnar::BatchStream;
using columnar::FieldPtr;
using columnar::SchemaPtr;

SplitReader::SplitReader(std::shared_ptr<TableDirectory> directory, std::shared_ptr<const FileLayout> layout,
                         std::vector<columnar::ColumnRange> ranges)
    : directory_(std::move(directory)), layout_(std::move(layout)), key_ranges_(std::move(ranges)) {
  std::erase_if(key_ranges_, [this](const columnar::ColumnRange& range) {
    return std::ranges::count(layout_->keys, range.column) == 0;
  });
}

Result<FieldPtr> SplitReader::lake_field(const FieldPtr& column) const {
  const Field* field = layout_->schema->find(column->name());
  if (field != nullptr && !field->type) {
    return make_error(ErrorCode::kInvalidTable, "column {} has an unsupported type in {}", field->name,
                      directory_->root());
  }
  return layout_->records->GetFieldByName(column->name());
}

Result<BatchStream> SplitReader::read(const Section& runs, const SchemaPtr& wanted, bool merge) const {
  arrow::FieldVector stored;
  for (const auto& field : layout_->records->fields()) {
    const std::string& name = field->name();
    const bool for_merge =
        name == kSequenceColumn || name == kKindColumn || std::ranges::count(layout_->keys, name) > 0;
    if ((merge && for_merge) || wanted->GetFieldIndex(name) >= 0) stored.push_back(field);
  }
  arrow::FieldVector nullable;
  for (const auto& field : wanted->fields()) {
    STROM_TRY(lake_field(field));
    nullable.push_back(field->WithNullable(true));
  }
  DataFiles files;
  for (const SortedRun& run : runs) files.insert(files.end(), run.begin(), run.end());
  const TableSchema& schema = *layout_->schema;
  const SchemaPtr columns = arrow::schema(stored);
  BatchStream rows =
      STROM_TRY(merge ? read_merged(*directory_, schema, runs, columns, Tombstones::kDrop, ReadPurpose::kScan,
                                    key_ranges_)
                      : read_files(*directory_, schema, files, columns, ReadPurpose::kScan, key_ranges_));
  return BatchStream(
      [rows = std::move(rows), wanted, lenient = arrow::schema(nullable)]() mutable -> Result<Batch> {
        Batch batch = STROM_TRY(rows());
        if (batch == nullptr) return batch;
        batch = STROM_TRY(columnar::conform(batch, lenient));
        return arrow::RecordBatch::Make(wanted, batch->num_rows(), batch->columns());
      });
}

Result<BatchStream> SplitReader::current_rows(const Section& runs, const SchemaPtr& wanted) const {
  const auto has_tombstones = [](const DataFilePtr& file) { return file->deleted_rows != 0; };
  return read(runs, wanted,
              !layout_->keys.empty() && (runs.size() > 1 || std::ranges::any_of(runs[0], has_tombstones)));
}

std::optional<columnar::PlainFile> SplitReader::plain_file(const DataFile& file) {
  if (file.is_external() || !file.name.ends_with(".parquet")) return std::nullopt;
  std::shared_ptr<const columnar::ColumnRules>& rules = rules_[file.schema_id];
  if (rules == nullptr) {
    const Result<TableSchemaPtr> written = directory_->schema(file.schema_id);
    if (!written) return std::nullopt;
    rules = std::make_shared<const columnar::ColumnRules>(column_rules(**written));
  }
  Result<std::string> path = directory_->data_path(*layout_->schema, file);
  if (!path) return std::nullopt;
  columnar::PlainFile plain{
      .path = *std::move(path), .bytes = file.bytes, .rows = file.rows, .rules = [rules] { return *rules; }};
  if (file.vector == nullptr) return plain;
  plain.deleted_rows = [store = &directory_->store(), file] { return read_deleted_rows(*store, file); };
  return plain;
}

void SplitReader::add_flatten(const Section& runs, columnar::SplitFiles& split) {
  DataFiles files;
  for (const SortedRun& run : runs) files.insert(files.end(), run.begin(), run.end());
  std::vector<columnar::PlainFile> plain;
  for (const DataFilePtr& file : files) {
    std::optional<columnar::PlainFile> one = plain_file(*file);
    if (!one || file->rows > lake::kMaxSegmentRows) return;
    plain.push_back(*std::move(one));
  }
  split.flatten = [self = shared_from_this(), keyed = split.keyed, files,
                   plain](const lake::KeepGoing& keep_going) {
    return flatten_section(*self->directory_, *self->layout_, *keyed, files, plain, keep_going);
  };
}

std::shared_ptr<const columnar::SplitFiles> SplitReader::files_of(const Section& runs,
                                                                  const KeyedFilesPtr& keyed) {
  const Result<Layers> layers =
      layout_->keys.empty() ? Layers{.base = runs[0]} : section_layers(*layout_->schema, runs);
  if (!layers) return nullptr;
  auto split = std::make_shared<columnar::SplitFiles>(
      columnar::SplitFiles{.store = &directory_->store(), .keyed = keyed});
  // A range of keys reads little of the newer files, and leaves out some of their targets.
  if (keyed != nullptr && !layers->newer.empty() && key_ranges_.empty()) add_flatten(runs, *split);
  if (layers->base.empty() && !split->flatten) return nullptr;
  for (const DataFilePtr& file : layers->base) {
    std::optional<columnar::PlainFile> plain = plain_file(*file);
    if (!plain) return nullptr;
    split->files.push_back(*std::move(plain));
  }
  const std::shared_ptr<const SplitReader> self = shared_from_this();
  split->lake_field = [self](const FieldPtr& column) { return self->lake_field(column); };
  const Section& newer = layers->newer;
  if (newer.empty()) return split;
  for (const SortedRun& run : newer) {
    for (const DataFilePtr& file : run) split->newer_records += file->rows;
  }
  split->newer_keys = [self, newer](const SchemaPtr& wanted) { return self->read(newer, wanted, false); };
  split->newer_rows = [self, newer](const SchemaPtr& wanted) { return self->current_rows(newer, wanted); };
  return split;
}

// The newer records of a split are read first, and need the columns of a merge. So do the other files if the
// newer ones are no small part.
std::vector<columnar::FileRead> SplitReader::reads_of(const Section& runs, bool is_flattened) const {
  const Result<Layers> layers =
      layout_->keys.empty() ? Layers{.base = runs[0]} : section_layers(*layout_->schema, runs);
  std::vector<columnar::FileRead> reads;
  if (!layers) return reads;
  std::vector<std::string> for_merge = layout_->keys;
  for_merge.insert(for_merge.end(), {kSequenceColumn, kKindColumn});
  if (is_flattened) for_merge.clear();
  const auto add = [&](const DataFile& file, bool merged) {
    Result<std::string> path = directory_->data_path(*layout_->schema, file);
    if (!path || file.is_external()) return;
    if (file.vector != nullptr && !file.vector->index_path.empty())
      reads.push_back({columnar::FileRead::Kind::kBlob, stored_vector_blob(*file.vector)});
    reads.push_back({.file = {*std::move(path), file.bytes}});
    if (merged) reads.back().extra_columns = for_merge;
  };
  int64_t excess_rows = 0;
  for (const SortedRun& run : layers->newer) {
    for (const DataFilePtr& file : run) {
      add(*file, true);
      excess_rows += file->rows;
    }
  }
  for (const DataFilePtr& file : layers->base) excess_rows -= file->rows;
  for (const DataFilePtr& file : layers->base) add(*file, excess_rows > 0);
  return reads;
}

}  // namespace strom::paimon
