#include "columnar/parquet_reader.h"

#include <numeric>

#include <arrow/api.h>
#include <parquet/arrow/reader.h>
#include <parquet/arrow/schema.h>
#include <parquet/file_reader.h>

#include "columnar/arrow_status.h"
#include "columnar/store_file.h"

namespace strom::columnar {

namespace {

constexpr int64_t kReadBatchRows = 8192;
constexpr int64_t kReadBatchBytes = int64_t{8} << 20;
constexpr int64_t kColumnBufferBytes = int64_t{1} << 20;

bool has_nanoseconds(const arrow::DataType& type) {
  if (type.id() == arrow::Type::TIMESTAMP) {
    return static_cast<const arrow::TimestampType&>(type).unit() == arrow::TimeUnit::NANO;
  }
  return std::ranges::any_of(type.fields(),
                             [](const auto& field) { return has_nanoseconds(*field->type()); });
}

void add_leaves(const parquet::arrow::SchemaField& field, std::vector<int>& leaves) {
  if (field.is_leaf()) leaves.push_back(field.column_index);
  for (const auto& child : field.children) add_leaves(child, leaves);
}

const parquet::arrow::SchemaField* find_field(const parquet::arrow::SchemaManifest& manifest,
                                              const arrow::Field& wanted) {
  const int32_t id = field_id(wanted);
  for (const auto& stored : manifest.schema_fields) {
    const int32_t stored_id = field_id(*stored.field);
    if (id >= 0 && stored_id >= 0 ? id == stored_id : wanted.name() == stored.field->name()) return &stored;
  }
  return nullptr;
}

// Fewer rows per batch if they are wide.
int64_t batch_rows_of(const parquet::FileMetaData& footer) {
  int64_t bytes = 0;
  for (int group = 0; group < footer.num_row_groups(); ++group)
    bytes += footer.RowGroup(group)->total_byte_size();
  const int64_t row_bytes = std::max<int64_t>(1, bytes / std::max<int64_t>(1, footer.num_rows()));
  return std::clamp<int64_t>(kReadBatchBytes / row_bytes, 1, kReadBatchRows);
}

// Arrow reads all INT96 columns of a file in one unit, and nanoseconds reach only from 1677 to 2262. So
// columns that need nanoseconds get a reader of their own.
class ParquetCursor {
 public:
  Status open(const std::shared_ptr<arrow::io::RandomAccessFile>& file, const SchemaPtr& schema) {
    schema_ = schema;
    STROM_TRY(add_part(file, false));
    const auto nanos = [](const auto& field) { return has_nanoseconds(*field->type()); };
    if (std::ranges::any_of(schema->fields(), nanos)) STROM_TRY(add_part(file, true));
    return {};
  }

  Result<Batch> next() {
    if (rows_left_ <= 0) return Batch();
    std::optional<int64_t> rows;
    arrow::FieldVector fields;
    arrow::ArrayVector columns;
    for (Part& part : parts_) {
      const Batch batch = STROM_TRY(from_arrow(part.batches->Next()));
      if (batch == nullptr || batch->num_rows() != rows.value_or(batch->num_rows())) {
        return make_error(ErrorCode::kCorruptRecord, "a column has fewer rows than the footer says");
      }
      rows = batch->num_rows();
      for (const auto& [stored, wanted] : part.names) {
        columns.push_back(batch->GetColumnByName(stored));
        if (columns.back() == nullptr)
          return make_error(ErrorCode::kCorruptRecord, "column {} is ambiguous", stored);
        fields.push_back(arrow::field(wanted, columns.back()->type()));
      }
    }
    const int64_t count = rows.value_or(std::min(rows_left_, kReadBatchRows));
    rows_left_ -= count;
    return conform(arrow::RecordBatch::Make(arrow::schema(std::move(fields)), count, std::move(columns)),
                   schema_);
  }

 private:
  struct Part {
    std::unique_ptr<parquet::arrow::FileReader> reader;
    std::unique_ptr<arrow::RecordBatchReader> batches;
    std::vector<std::pair<std::string, std::string>> names;  // in the file, and wanted
  };

  Status add_part(const std::shared_ptr<arrow::io::RandomAccessFile>& file, bool nanoseconds) {
    parquet::ReaderProperties properties;
    properties.enable_buffered_stream();
    properties.set_buffer_size(kColumnBufferBytes);
    parquet::arrow::FileReaderBuilder builder;
    STROM_TRY(from_arrow(builder.Open(file, properties, footer_)));
    footer_ = builder.raw_reader()->metadata();
    rows_left_ = footer_->num_rows();
    parquet::ArrowReaderProperties arrow_properties(false);
    arrow_properties.set_pre_buffer(false);
    arrow_properties.set_batch_size(batch_rows_of(*footer_));
    arrow_properties.set_coerce_int96_timestamp_unit(nanoseconds ? arrow::TimeUnit::NANO
                                                                 : arrow::TimeUnit::MICRO);
    Part part{.reader = STROM_TRY(from_arrow(builder.properties(arrow_properties)->Build()))};
    std::vector<int> leaves;
    for (const auto& wanted : schema_->fields()) {
      const auto* stored = find_field(part.reader->manifest(), *wanted);
      if (stored == nullptr || has_nanoseconds(*wanted->type()) != nanoseconds) continue;
      add_leaves(*stored, leaves);
      part.names.emplace_back(stored->field->name(), wanted->name());
    }
    if (leaves.empty()) return {};
    std::vector<int> groups(static_cast<size_t>(footer_->num_row_groups()));
    std::iota(groups.begin(), groups.end(), 0);
    part.batches = STROM_TRY(from_arrow(part.reader->GetRecordBatchReader(groups, leaves)));
    parts_.push_back(std::move(part));
    return {};
  }

  SchemaPtr schema_;
  std::shared_ptr<parquet::FileMetaData> footer_;
  std::vector<Part> parts_;
  int64_t rows_left_ = 0;
};

// Parquet reports some corruption by exceptions.
template <class F, class R = std::invoke_result_t<F>>
R reading(const std::string& path, F work) {
  try {
    R result = work();
    if (result.ok()) return result;
    return make_error(result.code(), "cannot read {}: {}", path, result.error().message);
  } catch (const std::exception& thrown) {
    return make_error(ErrorCode::kCorruptRecord, "cannot read {}: {}", path, thrown.what());
  }
}

}  // namespace

Result<BatchStream> read_parquet(lake::Store& store, const std::string& path, int64_t bytes,
                                 const SchemaPtr& schema) {
  auto cursor = std::make_unique<ParquetCursor>();
  STROM_TRY(reading(path, [&] { return cursor->open(open_store_file(store, path, bytes), schema); }));
  return BatchStream(
      [cursor = std::move(cursor), path] { return reading(path, [&] { return cursor->next(); }); });
}

}  // namespace strom::columnar
