#include "scan/split_parts.h"

#include <algorithm>

#include <arrow/array.h>
#include <arrow/array/util.h>
#include <arrow/record_batch.h>

#include "base/bit_words.h"
#include "columnar/arrow_status.h"
#include "columnar/parquet_reader.h"
#include "columnar/split_files.h"
#include "scan/changelog_tail.h"
#include "scan/shared_load.h"

namespace strom::scan {

using columnar::Batch;
using columnar::BatchStream;
using columnar::PlainFile;

namespace {

// Each part reads the file's footer again, so it takes several row groups.
constexpr int64_t kRowsPerFilePart = int64_t{4} * 122'880;
constexpr int64_t kMaxPartsPerFile = 64;
constexpr int64_t kCountedBatchRows = int64_t{1} << 20;

using FilesPtr = std::shared_ptr<const columnar::SplitFiles>;
using ReadPtr = std::shared_ptr<const SplitRead>;
using DeletedPositions = SharedLoad<std::vector<bool>>;

bool is_compact(const std::shared_ptr<arrow::Array>& column) {
  const arrow::Type::type id = column->type_id();
  return id == arrow::Type::DICTIONARY || id == arrow::Type::DECIMAL32 || id == arrow::Type::DECIMAL64;
}

// `positions` tells where each column of `schema` is in the batch, or is -1.
Result<Batch> as_table_columns(const Batch& batch, const columnar::SchemaPtr& schema,
                               const std::vector<int>& positions) {
  arrow::ArrayVector columns;
  for (size_t i = 0; i < positions.size(); ++i) {
    const arrow::Field& field = *schema->fields()[i];
    if (positions[i] < 0) {
      columns.push_back(
          STROM_TRY(columnar::from_arrow(arrow::MakeArrayOfNull(field.type(), batch->num_rows()))));
    } else if (const auto stored = batch->column(positions[i]); is_compact(stored)) {
      columns.push_back(stored);
    } else {
      auto column = columnar::convert(stored, field.type());
      if (!column.ok()) return in_context(column.error(), "column {}", field.name());
      columns.push_back(*std::move(column));
    }
  }
  return batch_with_compact_columns(schema, batch->num_rows(), std::move(columns));
}

Result<BatchStream> read_plain_file(const columnar::SplitFiles& files, const PlainFile& file,
                                    const SplitRead& read, columnar::ParquetSelection selection) {
  arrow::FieldVector in_lake;
  std::vector<int> positions;
  for (const auto& column : read.schema->fields()) {
    const columnar::FieldPtr field = STROM_TRY(files.lake_field(column));
    positions.push_back(field == nullptr ? -1 : static_cast<int>(in_lake.size()));
    if (field == nullptr) continue;
    in_lake.push_back(field);
    if (column->type()->Equals(*field->type()) && read.compact.contains(column->name()))
      selection.compact.insert(field->name());
    for (const columnar::ColumnRange& range : read.ranges) {
      if (range.column == column->name()) selection.ranges.push_back({field->name(), range.min, range.max});
    }
  }
  BatchStream rows = STROM_TRY(columnar::read_parquet(
      *files.store, file.path, file.bytes, arrow::schema(std::move(in_lake)), file.rules(), selection));
  return map_batches(std::move(rows), [schema = read.schema, positions](const Batch& batch) {
    return as_table_columns(batch, schema, positions);
  });
}

void add_file_parts(const FilesPtr& files, const PlainFile& file, const ReadPtr& read,
                    std::vector<Part>& parts) {
  if (read->schema->num_fields() == 0) {
    parts.emplace_back([files, &file]() -> Result<BatchStream> {
      return counted_rows(file.rows - (file.deleted_rows ? count_set(STROM_TRY(file.deleted_rows())) : 0));
    });
    return;
  }
  const auto deleted =
      std::make_shared<DeletedPositions>([files, &file]() -> Result<DeletedPositions::Pointer> {
        if (!file.deleted_rows) return DeletedPositions::Pointer();
        return std::make_shared<const std::vector<bool>>(STROM_TRY(file.deleted_rows()));
      });
  const int64_t count =
      read->divide_files ? std::clamp<int64_t>(file.rows / kRowsPerFilePart, 1, kMaxPartsPerFile) : 1;
  const int64_t share = file.rows / count;
  for (int64_t i = 0; i < count; ++i) {
    deleted->add_user();
    const int64_t end = i + 1 == count ? INT64_MAX : (i + 1) * share;
    parts.emplace_back([files, &file, read, deleted, first = i * share, end]() -> Result<BatchStream> {
      auto positions = STROM_TRY(deleted->take());
      return read_plain_file(*files, file, *read,
                             {.first_row = first,
                              .end_row = end,
                              .file_rows = file.rows,
                              .deleted = std::move(positions),
                              .coalesce_reads = true});
    });
  }
}

// Null if they do not fit in memory.
Result<std::shared_ptr<const ChangelogTail>> load_newer_keys(const columnar::SplitFiles& files,
                                                             const SplitRead& read) {
  arrow::FieldVector fields;
  for (const std::string& name : read.key) fields.push_back(read.schema->GetFieldByName(name));
  auto keys = std::make_shared<ChangelogTail>(read.key);
  const size_t taken = read.tail_bytes != nullptr ? read.tail_bytes->load() : 0;
  BatchStream records = STROM_TRY(files.newer_keys(arrow::schema(std::move(fields))));
  while (Batch batch = STROM_TRY(records())) {
    STROM_TRY(keys->add(std::move(batch)));
    if (taken + keys->memory_bytes() > read.merge_bytes) return std::shared_ptr<const ChangelogTail>();
  }
  return std::shared_ptr<const ChangelogTail>(std::move(keys));
}

// Hides the rows that newer records override, and adds those records. If their keys turn out to be too large,
// the last part merges the whole split instead.
void apply_newer_records(const columnar::Split& split, const ReadPtr& read, std::vector<Part>& parts) {
  const auto newer = std::make_shared<SharedLoad<ChangelogTail>>(
      [files = split.files, read] { return load_newer_keys(*files, *read); });
  for (Part& part : parts) {
    newer->add_user();
    part = [newer, rows = std::move(part)]() -> Result<BatchStream> {
      const auto keys = STROM_TRY(newer->take());
      if (keys == nullptr) return no_batches();
      return map_batches(STROM_TRY(rows()), [keys](const Batch& batch) { return keys->unchanged(batch); });
    };
  }
  newer->add_user();
  parts.emplace_back([newer, files = split.files, merged = split.open, read]() -> Result<BatchStream> {
    return STROM_TRY(newer->take()) != nullptr ? files->newer_rows(read->schema) : merged(read->schema);
  });
}

// A sorted merge is cheaper than probing if the newer records are no small part of the split.
bool has_few_newer_records(const columnar::Split& split, const SplitRead& read) {
  const int64_t newer = split.files->newer_records;
  return !read.key.empty() && newer <= split.rows - newer &&
         newer <= static_cast<int64_t>(read.merge_bytes) / kTailBytesPerKey;
}

}  // namespace

std::vector<Part> split_parts(const columnar::Split& split, const SplitRead& read) {
  const bool has_newer = split.files != nullptr && split.files->newer_keys != nullptr;
  if (split.files == nullptr || (has_newer && !has_few_newer_records(split, read)))
    return {[open = split.open, schema = read.schema] { return open(schema); }};
  const auto shared = std::make_shared<const SplitRead>(read);
  std::vector<Part> parts;
  for (const PlainFile& file : split.files->files) add_file_parts(split.files, file, shared, parts);
  if (has_newer) apply_newer_records(split, shared, parts);
  return parts;
}

BatchStream map_batches(BatchStream stream, BatchMap map) {
  return [stream = std::move(stream), map = std::move(map)]() mutable -> Result<Batch> {
    Batch batch = STROM_TRY(stream());
    if (batch == nullptr) return batch;
    return map(batch);
  };
}

BatchStream counted_rows(int64_t rows) {
  return [schema = arrow::schema(arrow::FieldVector()), rows]() mutable -> Result<Batch> {
    if (rows <= 0) return Batch();
    const int64_t count = std::min(rows, kCountedBatchRows);
    rows -= count;
    return arrow::RecordBatch::Make(schema, count, arrow::ArrayVector());
  };
}

size_t divided_parts(const columnar::Split& split) {
  return split.files->files.size() + static_cast<size_t>(split.rows / kRowsPerFilePart);
}

BatchStream no_batches() {
  return []() -> Result<Batch> { return Batch(); };
}

Batch batch_with_compact_columns(const columnar::SchemaPtr& schema, int64_t rows,
                                 arrow::ArrayVector columns) {
  if (std::ranges::none_of(columns, is_compact))
    return arrow::RecordBatch::Make(schema, rows, std::move(columns));
  arrow::FieldVector fields = schema->fields();
  for (size_t i = 0; i < fields.size(); ++i) {
    if (is_compact(columns[i])) fields[i] = fields[i]->WithType(columns[i]->type());
  }
  return arrow::RecordBatch::Make(arrow::schema(std::move(fields)), rows, std::move(columns));
}

}  // namespace strom::scan
