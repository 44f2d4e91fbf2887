#include "arrow_input.h"

#include <arrow/api.h>
#include <arrow/compute/cast.h>
#include <arrow/io/file.h>
#include <arrow/ipc/reader.h>
#include <parquet/arrow/reader.h>
#include <parquet/file_reader.h>

#include "arrow_streams.h"
#include "base/contains.h"
#include "base/display_text.h"
#include "columnar/arrow_status.h"
#include "columnar/batch.h"
#include "json/json.h"
#include "load/common_type.h"
#include "load/schema_guess.h"
#include "model/number_types.h"
#include "sql/write/arrow_values.h"

namespace strom::app {

namespace {

constexpr int64_t kInputSliceRows = 2048;

struct ColumnarInput {
  columnar::SchemaPtr schema;
  columnar::BatchStream batches;
  int64_t rows = 0;  // 0 if unknown
};

Result<ColumnarInput> open_parquet_input(const std::shared_ptr<arrow::io::RandomAccessFile>& file) {
  parquet::ReaderProperties properties;
  properties.enable_buffered_stream();
  properties.set_page_checksum_verification(true);
  parquet::ArrowReaderProperties arrow_properties(false);
  arrow_properties.set_pre_buffer(false);
  arrow_properties.set_arrow_extensions_enabled(true);
  arrow_properties.set_batch_size(kInputSliceRows);
  // What Spark and Hive store, and the years after 2262 do not overflow.
  arrow_properties.set_coerce_int96_timestamp_unit(arrow::TimeUnit::MICRO);
  parquet::arrow::FileReaderBuilder builder;
  STROM_TRY(columnar::from_arrow(builder.Open(file, properties)));
  const auto footer = builder.raw_reader()->metadata();
  const int64_t rows = footer->num_rows();
  auto reader = STROM_TRY(columnar::from_arrow(builder.properties(arrow_properties)->Build()));
  auto batches = STROM_TRY(columnar::from_arrow(reader->GetRecordBatchReader()));
  const columnar::SchemaPtr schema = batches->schema()->WithMetadata(footer->key_value_metadata());
  return ColumnarInput{schema,
                       [owned = std::pair(std::move(reader), std::move(batches))] {
                         return columnar::from_arrow(owned.second->Next());
                       },
                       rows};
}

Result<ColumnarInput> open_stored_columns(const load::InputFile& file) {
  const auto stream = arrow_stream_of(STROM_TRY(file.bytes()));
  const bool parquet = file.arguments().format == load::FileFormat::kParquet;
  auto options = arrow::ipc::IpcReadOptions::Defaults();
  options.use_threads = false;
  if (!parquet && STROM_TRY(columnar::from_arrow(stream->Peek(6))) != "ARROW1") {
    const auto reader =
        STROM_TRY(columnar::from_arrow(arrow::ipc::RecordBatchStreamReader::Open(stream, options)));
    return ColumnarInput{reader->schema(), [reader] { return columnar::from_arrow(reader->Next()); }};
  }
  std::shared_ptr<arrow::io::RandomAccessFile> whole;
  if (file.is_seekable())
    whole = STROM_TRY(columnar::from_arrow(arrow::io::ReadableFile::Open(file.arguments().file)));
  if (whole == nullptr) whole = STROM_TRY(spool_to_file(*stream));
  if (parquet) return open_parquet_input(whole);
  const auto reader =
      STROM_TRY(columnar::from_arrow(arrow::ipc::RecordBatchFileReader::Open(whole, options)));
  return ColumnarInput{reader->schema(), [reader, next = 0]() mutable -> Result<columnar::Batch> {
                         if (next == reader->num_record_batches()) return columnar::Batch();
                         return columnar::from_arrow(reader->ReadRecordBatch(next++));
                       }};
}

// pandas stores an index of evenly spaced integers only as a description in the file's metadata.
ColumnarInput with_range_index(ColumnarInput input) {
  const auto& metadata = input.schema->metadata();
  const auto described = json::parse_or_null(metadata != nullptr ? metadata->Get("pandas").ValueOr("") : "");
  const nlohmann::json::json_pointer pointer("/index_columns/0");
  if (!described.contains(pointer) || !described[pointer].is_object()) return input;
  const nlohmann::json& index = described[pointer];
  if (index.value("kind", "") != "range") return input;
  const bool named = index.contains("name") && index["name"].is_string();
  if (!named && index.value("step", int64_t{1}) == 1 &&
      load::RowCounter().is_next(index.value("start", int64_t{0})))
    return input;
  const auto field = arrow::field(named ? index["name"].get<std::string>() : std::string("__index_level_0__"),
                                  arrow::int64());
  if (!input.schema->GetAllFieldIndices(field->name()).empty()) return input;
  input.schema = input.schema->AddField(0, field).ValueOrDie();
  input.batches =
      [stored = std::move(input.batches), field,
       next = static_cast<uint64_t>(index.at("start").get<int64_t>()),
       step = static_cast<uint64_t>(index.at("step").get<int64_t>())]() mutable -> Result<columnar::Batch> {
    columnar::Batch batch = STROM_TRY(stored());
    if (batch == nullptr) return batch;
    std::vector<uint64_t> values(static_cast<size_t>(batch->num_rows()));
    for (uint64_t& value : values) value = std::exchange(next, next + step);
    const auto column =
        std::make_shared<arrow::Int64Array>(batch->num_rows(), arrow::Buffer::FromVector(std::move(values)));
    return columnar::from_arrow(batch->AddColumn(0, field, column));
  };
  return input;
}

Result<ColumnarInput> open_columnar_input(const load::InputFile& file) {
  return with_range_index(STROM_TRY(open_stored_columns(file)));
}

// Parquet reports some corruption by exceptions.
template <class F, class R = std::invoke_result_t<F>>
R guarding_input(F work) {
  std::string reason;
  try {
    R result = work();
    if (result.ok() || text::interrupted()) return result;
    reason = result.error().message;
  } catch (const std::exception& thrown) {
    reason = thrown.what();
  }
  return make_error(ErrorCode::kCorruptRecord, "the file is truncated, corrupt or of another format: {}",
                    excerpt(reason, 200));
}

// Inference chooses STRING for a column whose types differ between files.
Result<std::optional<std::vector<format::Value>>> scalars_as_text(const std::shared_ptr<arrow::Array>& array,
                                                                  const model::DataType& type) {
  std::optional<std::vector<format::Value>> values;
  if (!load::holds_text(type) ||
      !(arrow::is_primitive(array->type_id()) || arrow::is_decimal(array->type_id())))
    return values;
  const auto texts = STROM_TRY(columnar::from_arrow(arrow::compute::Cast(*array, arrow::utf8())));
  bool rounded = false;
  values = STROM_TRY(sql::arrow_values(texts, type, {}, rounded));
  return values;
}

// Whether --evolve may let the column take a value of this type that it has refused.
bool may_evolve(const arrow::DataType& stored, const model::DataType& column) {
  if (column.is_nested()) return arrow::is_nested(stored.id());
  const bool is_number = arrow::is_numeric(stored.id()) || arrow::is_decimal(stored.id());
  if (load::holds_text(column)) return is_number || arrow::is_primitive(stored.id());
  return is_number && model::is_number(column.root);
}

// Converts a slice of rows column by column, and row by row only to find which rows of a slice are bad.
class ColumnarSource final : public load::RowSource {
 public:
  ColumnarSource(ColumnarInput input, std::vector<std::optional<size_t>> positions, load::ReadContext context)
      : input_(std::move(input)), positions_(std::move(positions)), context_(context) {}

  Result<bool> advance() override {
    ++row_;
    ++in_batch_;
    while (batch_ == nullptr || in_batch_ >= batch_->num_rows()) {
      batch_ = STROM_TRY(guarding_input([&] { return input_.batches(); }));
      if (batch_ == nullptr) return false;
      STROM_TRY(guarding_input([&] { return columnar::from_arrow(batch_->ValidateFull()); }));
      in_batch_ = 0;
      slice_end_ = 0;
    }
    return true;
  }

  Result<format::RowValue> row() override {
    if (in_batch_ >= slice_end_) {
      slice_start_ = in_batch_;
      slice_end_ = in_batch_ + kInputSliceRows;
      slice_ = convert(*batch_->Slice(in_batch_, kInputSliceRows));
      context_.notices.misfit.reset();  // Only the error of a single row is returned.
    }
    if (slice_.ok()) return std::move((*slice_)[static_cast<size_t>(in_batch_ - slice_start_)]);
    return std::move(STROM_TRY(convert(*batch_->Slice(in_batch_, 1))).front());
  }

  uint64_t position() const override { return row_; }
  std::string_view unit() const override { return "row"; }
  bool ready() const override { return in_batch_ + 1 < batch_->num_rows(); }
  std::optional<double> progress() const override {
    return input_.rows > 0 ? std::optional(static_cast<double>(row_) / static_cast<double>(input_.rows))
                           : std::nullopt;
  }

 private:
  Status note_zeros(const std::shared_ptr<arrow::Array>& array, const model::DataType& type,
                    const model::Column& column) {
    if (!model::is_number(type.root) && !type.is_nested()) return {};
    return sql::for_each_text(array, [&](std::string_view text) {
      if (!contains(context_.options.cells.nulls, text))
        context_.notices.note_zeros(text, type, column.name, &column.type);
    });
  }

  Result<std::vector<format::RowValue>> convert(const arrow::RecordBatch& slice) {
    const auto& columns = context_.columns.schema().columns();
    std::vector<format::RowValue> rows(static_cast<size_t>(slice.num_rows()),
                                       {std::vector<format::Value>(columns.size())});
    for (size_t i = 0; i < positions_.size(); ++i) {
      const std::optional<size_t> at = positions_[i];
      if (!at) continue;
      const auto first =
          [&](const std::shared_ptr<arrow::Array>& array,
              const model::DataType& type) -> Result<std::optional<std::vector<format::Value>>> {
        STROM_TRY(note_zeros(array, type, columns[*at]));
        if (context_.options.json_as_text) return scalars_as_text(array, type);
        return std::optional<std::vector<format::Value>>();
      };
      auto values = sql::arrow_values(slice.columns()[i], columns[*at].type, context_.options.cells,
                                      context_.notices.rounded_time, first);
      if (!values.ok()) {
        if (may_evolve(*slice.columns()[i]->type(), columns[*at].type))
          context_.notices.misfit = columns[*at].name;
        return in_context(values.error(), "column {}", columns[*at].name);
      }
      for (size_t row = 0; row < rows.size(); ++row) rows[row].fields[*at] = std::move((*values)[row]);
    }
    return rows;
  }

  ColumnarInput input_;
  const std::vector<std::optional<size_t>> positions_;
  const load::ReadContext context_;
  columnar::Batch batch_;
  Result<std::vector<format::RowValue>> slice_ = std::vector<format::RowValue>();
  int64_t in_batch_ = 0;
  int64_t slice_start_ = 0;
  int64_t slice_end_ = 0;
  uint64_t row_ = 0;
};

Result<std::unique_ptr<load::RowSource>> read_columnar_input(const load::InputFile& file,
                                                             load::ReadContext context) {
  ColumnarInput input = STROM_TRY(guarding_input([&] { return open_columnar_input(file); }));
  auto positions = STROM_TRY(context.columns.match(input.schema->field_names(), context.notices));
  return std::unique_ptr<load::RowSource>(
      std::make_unique<ColumnarSource>(std::move(input), std::move(positions), context));
}

Result<bool> index_counts_rows(const load::InputFile& file, int position, load::SchemaGuess& schema) {
  ColumnarInput input = STROM_TRY(open_columnar_input(file));
  if (input.schema->field(position)->type()->id() != arrow::Type::INT64) return false;
  load::RowCounter counter;
  while (true) {
    const columnar::Batch batch = STROM_TRY(input.batches());
    if (batch == nullptr) return true;
    STROM_TRY(columnar::from_arrow(batch->ValidateFull()));
    schema.count_records(static_cast<uint64_t>(batch->num_rows()), std::nullopt);
    const auto values = std::static_pointer_cast<arrow::Int64Array>(batch->column(position));
    for (int64_t row = 0; row < values->length(); ++row) {
      if (values->IsNull(row) || !counter.is_next(values->Value(row))) return false;
    }
  }
}

// Arrow's null type says nothing about the values in other files.
void mark_unknown_types(const arrow::DataType& stored, model::DataType& type) {
  if (stored.id() == arrow::Type::NA) type = load::unknown_type();
  if (type.root == model::TypeRoot::kArray && stored.num_fields() == 1)
    mark_unknown_types(*stored.field(0)->type(), type.children[0]);
  for (size_t i = 0; stored.id() == arrow::Type::STRUCT && i < type.fields.size(); ++i)
    mark_unknown_types(*stored.fields()[i]->type(), type.fields[i].type);
}

Status inspect_columnar_input(const load::InputFile& file, load::SchemaGuess& schema) {
  const ColumnarInput input = STROM_TRY(guarding_input([&] { return open_columnar_input(file); }));
  const std::vector<std::string> names = input.schema->field_names();
  bool has_index = false;
  for (size_t i = 0; i < names.size(); ++i) {
    const int position = static_cast<int>(i);
    const auto& field = input.schema->field(position);
    const bool index = load::is_index_column(names[i], i);
    has_index = has_index || index;
    if (index && STROM_TRY(guarding_input([&] { return index_counts_rows(file, position, schema); })))
      continue;
    auto type = sql::column_type_of(*field->type());
    if (!type.ok()) return in_context(type.error(), "column {}", excerpt(field->name()));
    mark_unknown_types(*field->type(), *type);
    schema.add_typed_column({index ? load::index_column_name(names, i) : names[i], *std::move(type)});
  }
  if (!has_index) schema.count_records(static_cast<uint64_t>(input.rows), 1.0);
  return {};
}

}  // namespace

const load::ArrowReaders& arrow_input_readers() {
  static constexpr load::ArrowReaders kReaders{decompress_bytes, read_columnar_input, inspect_columnar_input};
  return kReaders;
}

}  // namespace strom::app
