#include "paimon/data_writer.h"

#include <arrow/api.h>

#include "paimon/partition_path.h"
#include "paimon/statistics.h"

namespace strom::paimon {

Result<DataTarget> data_target(const WriteContext& context, const BucketKey& bucket) {
  const std::string path = STROM_TRY(bucket_path(*context.base.schema, bucket));
  // A partition keeps its bucket count when the table's changes.
  const DataFiles& existing = context.base.files_of(bucket);
  const auto configured = static_cast<int32_t>(context.base.options.buckets);
  return DataTarget{
      .bucket = bucket,
      .directory = context.base.directory->path(path),
      .total_buckets = configured < 0 || existing.empty() ? configured : existing.front()->total_buckets};
}

KeyedFilesPtr WriteContext::keyed_files_of(const BucketKey& bucket) const {
  DataFiles live = base.files_of(bucket);
  const std::scoped_lock lock(mutex_);
  std::ranges::copy(files_in(indexed_, bucket), std::back_inserter(live));
  return keyed_files(base.directory, layout, bucket, live);
}

void WriteContext::add_indexed(const BucketKey& bucket, const DataFiles& written) {
  const std::scoped_lock lock(mutex_);
  std::ranges::copy(written, std::back_inserter(indexed_[bucket]));
}

namespace {

// Vectors need every file that a compaction may keep. Without them only queries search, and those index the
// small files of level 0 themselves.
bool is_indexed(const WriteContext& context, const DataTarget& target) {
  return std::string_view(target.kind) == "data" && !target.is_temporary &&
         (target.level > 0 || context.base.options.key_vectors);
}

std::shared_ptr<columnar::ParquetObserver> indexing_observer(const WriteContext& context,
                                                             const DataTarget& target) {
  const KeyedFilesPtr keyed = is_indexed(context, target) ? context.keyed_files_of(target.bucket) : nullptr;
  return keyed != nullptr ? columnar::index_while_writing(keyed->open_index(), keyed->key) : nullptr;
}

}  // namespace

DataWriter::DataWriter(WriteContext& context, DataTarget target)
    : context_(context),
      target_(std::move(target)),
      parquet_(context.base.directory->store(), context.layout.stored, [this] { return next_path(); },
               {.target_file_bytes = target_.single_file ? kMaxCount : context.base.options.target_file_bytes,
                .int96_timestamps = context.layout.int96_timestamps,
                .observer = indexing_observer(context, target_)}) {}

// Called when a file is complete.
std::string DataWriter::next_path() {
  closed_.push_back(std::exchange(open_, {}));
  return context_.files.add(target_.directory, target_.kind, ".parquet");
}

Status DataWriter::write(const columnar::Batch& records) {
  return write(records, 0, records->num_rows() - 1);
}

Status DataWriter::write(const columnar::Batch& records, int64_t min_row, int64_t max_row) {
  const FileLayout& layout = context_.layout;
  if (records->num_rows() == 0) return {};
  if (layout.keys.empty()) return parquet_.write(records);
  summarize(*records, min_row, max_row);
  arrow::ArrayVector columns;
  for (const std::string& key : layout.keys) columns.push_back(records->GetColumnByName(key));
  columns.insert(columns.end(), records->columns().begin(), records->columns().end());
  return parquet_.write(arrow::RecordBatch::Make(layout.stored, records->num_rows(), std::move(columns)));
}

Status DataWriter::write_all(columnar::BatchStream records) {
  while (const columnar::Batch batch = STROM_TRY(records())) STROM_TRY(write(batch));
  return {};
}

void DataWriter::summarize(const arrow::RecordBatch& records, int64_t min_row, int64_t max_row) {
  Values min;
  Values max;
  for (const std::string& key : context_.layout.keys) {
    const auto column = records.GetColumnByName(key);
    min.push_back(columnar::value_at(*column, min_row));
    max.push_back(columnar::value_at(*column, max_row));
  }
  if (open_.min_key.empty() || key_less(min, open_.min_key)) open_.min_key = std::move(min);
  if (open_.max_key.empty() || key_less(open_.max_key, max)) open_.max_key = std::move(max);
  const auto* sequences = records.column_data(0)->GetValues<int64_t>(1);
  const auto* kinds = records.column_data(1)->GetValues<int8_t>(1);
  for (int64_t row = 0; row < records.num_rows(); ++row) {
    open_.min_sequence = std::min(open_.min_sequence, sequences[row]);
    open_.max_sequence = std::max(open_.max_sequence, sequences[row]);
    open_.tombstones += is_tombstone(kinds[row]) ? 1 : 0;
  }
}

Result<DataFilePtr> DataWriter::describe(const columnar::ParquetFile& written, const Summary& summary) {
  const FileLayout& layout = context_.layout;
  const TableOptions& options = context_.base.options;
  DataFile file{.location = target_.bucket,
                .total_buckets = target_.total_buckets,
                .name = file_name_of(written.path),
                .bytes = written.bytes,
                .rows = written.rows,
                .min_sequence = summary.min_sequence,
                .max_sequence = summary.max_sequence,
                .schema_id = layout.schema->id,
                .level = target_.level,
                .created_ms = context_.base.directory->store().now_ms(),
                .deleted_rows = summary.tombstones,
                .source = target_.compacted ? 1 : 0};
  const std::span columns(written.columns);
  file.value_statistics = STROM_TRY(encode_statistics(
      layout.value_type, columns.last(layout.value_type.fields.size()), file.rows, options.bound_characters));
  // Columns of types that Strom does not have are left out.
  if (layout.value_type.fields.size() != layout.schema->fields.size())
    file.statistics_columns = layout.values->field_names();
  if (layout.keys.empty()) {
    file.min_sequence = target_.first_sequence;
    target_.first_sequence += file.rows;
    file.max_sequence = target_.first_sequence - 1;
  } else {
    constexpr int64_t kKeyBoundCharacters = 128;
    file.min_key = STROM_TRY(encode_binary_row(layout.key_type, summary.min_key));
    file.max_key = STROM_TRY(encode_binary_row(layout.key_type, summary.max_key));
    file.key_statistics = STROM_TRY(encode_statistics(layout.key_type, columns.first(layout.keys.size()),
                                                      file.rows, kKeyBoundCharacters));
  }
  return std::make_shared<const DataFile>(std::move(file));
}

Result<DataFiles> DataWriter::finish() {
  const std::vector<columnar::ParquetFile> written = STROM_TRY(parquet_.finish());
  const std::vector<Summary> summaries = std::exchange(closed_, {});
  STROM_CHECK(written.size() == summaries.size(), "{} files have {} summaries", written.size(),
              summaries.size());
  DataFiles files;
  for (size_t i = 0; i < written.size(); ++i) files.push_back(STROM_TRY(describe(written[i], summaries[i])));
  if (is_indexed(context_, target_)) context_.add_indexed(target_.bucket, files);
  return files;
}

}  // namespace strom::paimon
