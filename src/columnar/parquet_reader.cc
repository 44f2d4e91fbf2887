#include "columnar/parquet_reader.h"

#include <numeric>

#include <arrow/api.h>
#include <parquet/arrow/reader.h>
#include <parquet/arrow/schema.h>
#include <parquet/file_reader.h>
#include <parquet/statistics.h>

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

bool has_only_nulls(const parquet::FileMetaData& footer, const parquet::arrow::SchemaField& field) {
  if (!field.is_leaf()) return false;
  for (int group = 0; group < footer.num_row_groups(); ++group) {
    const auto rows = footer.RowGroup(group);
    const auto statistics = rows->ColumnChunk(field.column_index)->statistics();
    if (statistics == nullptr || !statistics->HasNullCount() || statistics->null_count() != rows->num_rows())
      return false;
  }
  return true;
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
  Status open(const std::shared_ptr<arrow::io::RandomAccessFile>& file, const SchemaPtr& schema,
              const ColumnRules& rules) {
    schema_ = schema;
    STROM_TRY(add_part(file, rules, false));
    const auto nanos = [](const auto& field) { return has_nanoseconds(*field->type()); };
    if (std::ranges::any_of(schema->fields(), nanos)) STROM_TRY(add_part(file, rules, true));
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
      for (const StoredColumn& column : part.columns) {
        const auto values = batch->GetColumnByName(column.stored_name);
        if (values == nullptr)
          return make_error(ErrorCode::kInvalidTable, "column {} is ambiguous", column.stored_name);
        columns.push_back(with_resolved_type(*values, column.type));
        fields.push_back(arrow::field(column.name, columns.back()->type()));
      }
    }
    const int64_t count = rows.value_or(std::min(rows_left_, kReadBatchRows));
    rows_left_ -= count;
    for (const auto& [name, value] : constants_) {
      columns.push_back(STROM_TRY(from_arrow(arrow::MakeArrayFromScalar(*value, count))));
      fields.push_back(arrow::field(name, value->type));
    }
    Result<Batch> batch = conform(
        arrow::RecordBatch::Make(arrow::schema(std::move(fields)), count, std::move(columns)), schema_);
    if (!batch.ok()) return Error{ErrorCode::kInvalidTable, batch.error().message};
    return batch;
  }

 private:
  struct StoredColumn {
    std::string stored_name;
    std::string name;
    std::shared_ptr<arrow::DataType> type;  // of ResolvedColumn
  };
  struct Part {
    std::unique_ptr<parquet::arrow::FileReader> reader;
    std::unique_ptr<arrow::RecordBatchReader> batches;
    std::vector<StoredColumn> columns;
  };

  Status add_part(const std::shared_ptr<arrow::io::RandomAccessFile>& file, const ColumnRules& rules,
                  bool nanoseconds) {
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
    const std::vector<int> leaves = STROM_TRY(choose_columns(part, rules, nanoseconds));
    if (leaves.empty()) return {};
    std::vector<int> groups(static_cast<size_t>(footer_->num_row_groups()));
    std::iota(groups.begin(), groups.end(), 0);
    part.batches = STROM_TRY(from_arrow(part.reader->GetRecordBatchReader(groups, leaves)));
    parts_.push_back(std::move(part));
    return {};
  }

  // Returns the leaves of the columns that the part reads.
  Result<std::vector<int>> choose_columns(Part& part, const ColumnRules& rules, bool nanoseconds) {
    const auto& stored = part.reader->manifest().schema_fields;
    arrow::FieldVector fields;
    for (const auto& field : stored) fields.push_back(field.field);
    const std::vector<ResolvedColumn> resolved = STROM_TRY(resolve_columns(
        fields, schema_->fields(), rules, [&](size_t i) { return has_only_nulls(*footer_, stored[i]); }));
    std::vector<int> leaves;
    for (size_t i = 0; i < resolved.size(); ++i) {
      const arrow::Field& wanted = *schema_->fields()[i];
      if (has_nanoseconds(*wanted.type()) != nanoseconds) continue;
      if (const auto position = resolved[i].stored) {
        add_leaves(stored[*position], leaves);
        part.columns.push_back({fields[*position]->name(), wanted.name(), resolved[i].type});
      } else if (const auto value = rules.defaults.find(field_id(wanted));
                 value != rules.defaults.end() && value->second != nullptr) {
        constants_.emplace_back(wanted.name(), value->second);
      }
    }
    return leaves;
  }

  SchemaPtr schema_;
  std::vector<std::pair<std::string, std::shared_ptr<arrow::Scalar>>> constants_;  // by column name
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
                                 const SchemaPtr& schema, const ColumnRules& rules) {
  auto cursor = std::make_unique<ParquetCursor>();
  STROM_TRY(reading(path, [&] { return cursor->open(open_store_file(store, path, bytes), schema, rules); }));
  return BatchStream(
      [cursor = std::move(cursor), path] { return reading(path, [&] { return cursor->next(); }); });
}

}  // namespace strom::columnar
