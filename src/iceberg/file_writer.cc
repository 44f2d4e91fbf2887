#include "iceberg/file_writer.h"

#include <cctype>

#include <arrow/array.h>
#include <arrow/array/util.h>
#include <arrow/buffer.h>
#include <arrow/record_batch.h>
#include <arrow/scalar.h>
#include <arrow/type.h>

#include "base/bit_words.h"
#include "columnar/arrow_status.h"
#include "iceberg/row_lineage.h"
#include "iceberg/table_handle.h"
#include "model/partition.h"

namespace strom::iceberg {
namespace {

constexpr size_t kDeleteBatchRows = 8192;
constexpr int64_t kUpdateRowGroupRows = 16'384;
constexpr size_t kMaxDirectoryPart = 64;

arrow::FieldVector arrow_fields(const std::vector<Field>& fields);

std::shared_ptr<arrow::DataType> arrow_type_of(const Field& field) {
  const arrow::FieldVector children = arrow_fields(field.children);
  switch (field.kind) {
    case Kind::kBoolean:
      return arrow::boolean();
    case Kind::kInt:
      return arrow::int32();
    case Kind::kLong:
      return arrow::int64();
    case Kind::kFloat:
      return arrow::float32();
    case Kind::kDouble:
      return arrow::float64();
    case Kind::kDate:
      return arrow::date32();
    case Kind::kTime:
      return arrow::time64(arrow::TimeUnit::MICRO);
    case Kind::kTimestamp:
      return arrow::timestamp(arrow::TimeUnit::MICRO);
    case Kind::kTimestampTz:
      return arrow::timestamp(arrow::TimeUnit::MICRO, "UTC");
    case Kind::kString:
      return arrow::utf8();
    case Kind::kDecimal:
      return arrow::decimal128(field.precision, field.scale);
    case Kind::kStruct:
      return arrow::struct_(children);
    case Kind::kList:
      return arrow::list(children[0]);
    case Kind::kMap:
      return std::make_shared<arrow::MapType>(children[0], children[1]);
    default:
      return arrow::binary();
  }
}

arrow::FieldVector arrow_fields(const std::vector<Field>& fields) {
  arrow::FieldVector result;
  for (const Field& field : fields)
    result.push_back(
        columnar::with_field_id(arrow::field(field.name, arrow_type_of(field), !field.required), field.id));
  return result;
}

// Directory names are only for people, so they avoid the escapes that readers decode differently.
std::string directory_part(std::string text) {
  text.resize(std::min(text.size(), kMaxDirectoryPart));
  for (char& c : text) {
    if (std::isalnum(static_cast<unsigned char>(c)) == 0 && c != '-') c = '_';
  }
  return text;
}

std::string partition_text(const Datum& datum, const Field& type) {
  if (const auto* number = std::get_if<int64_t>(&datum)) {
    return type.kind == Kind::kDate ? model::partition_value_of_date(static_cast<int32_t>(*number))
                                    : std::to_string(*number);
  }
  if (const auto* real = std::get_if<double>(&datum)) return fmt::format("{}", *real);
  const auto* text = std::get_if<std::string>(&datum);
  if (text == nullptr) return "null";
  return type.kind == Kind::kString ? *text : to_hex(as_bytes(*text));
}

MetricsMode metrics_mode(const Layout& layout, const Field& field) {
  // The order of files, here and in the Flink job's compaction, comes from these bounds.
  if (field.id == layout.offset_id) return {};
  const auto chosen = layout.options.column_metrics.find(field.name);
  return chosen == layout.options.column_metrics.end() ? layout.options.default_metrics : chosen->second;
}

ColumnMetrics metrics_of(const columnar::ColumnStatistics& statistics, int64_t rows, const Field& field,
                         size_t bound_length) {
  ColumnMetrics metrics{.values = rows, .nulls = statistics.null_count};
  if (field.is_floating()) metrics.nans = statistics.nan_count;
  if (bound_length == 0) return metrics;
  metrics.lower = encode_lower_bound(to_datum(statistics.min, field), field, bound_length);
  metrics.upper = encode_upper_bound(to_upper_datum(statistics.max, field), field, bound_length);
  return metrics;
}

}  // namespace

columnar::SchemaPtr file_schema(const std::vector<Field>& fields) {
  return arrow::schema(arrow_fields(fields));
}

std::vector<Field> written_fields(const Schema& schema) {
  std::vector<Field> fields = schema.columns;
  std::erase_if(fields, [](const Field& field) { return !field.is_supported(); });
  return fields;
}

std::vector<Field> position_delete_fields() {
  return {{.id = kDeletePathId, .name = "file_path", .required = true, .kind = Kind::kString},
          {.id = kDeletePositionId, .name = "pos", .required = true, .kind = Kind::kLong}};
}

FileWriter::FileWriter(lake::Store& store, StagedFiles& staged, const Layout& layout, Partition partition)
    : store_(store),
      staged_(staged),
      layout_(layout),
      partition_(std::move(partition)),
      directory_(layout.data_directory) {
  // Time partitions share a directory, since verification and orphan cleanup list each one.
  for (const size_t i : layout.bucket_fields) {
    directory_ += fmt::format("/{}={}", directory_part(layout.spec[i].name),
                              directory_part(partition_text(partition_[i], layout.partition_type[i])));
  }
}

columnar::ParquetOptions FileWriter::data_options(int64_t target_file_bytes, bool has_updates) const {
  columnar::ParquetOptions options{
      .target_file_bytes = target_file_bytes,
      .observer = columnar::index_while_writing(index_, file_schema(layout_.key))};
  if (has_updates && !layout_.key.empty() && layout_.order.fields.front().source_id != layout_.key.front().id)
    options.row_group_rows = kUpdateRowGroupRows;
  return options;
}

columnar::ParquetWriter FileWriter::open_data(int64_t target_file_bytes, std::function<FileOrder()> order,
                                              bool has_updates) const {
  return {store_, file_schema(written_fields(layout_.schema)),
          [&staged = staged_, &layout = layout_, directory = directory_, order = std::move(order)] {
            return staged.new_path(directory,
                                   data_file_suffix(layout.order, order ? order() : FileOrder::kUnsorted));
          },
          data_options(target_file_bytes, has_updates)};
}

columnar::ParquetWriter FileWriter::open_rewrite(FileOrder order, bool has_updates) const {
  return {store_, file_schema(rewritten_fields(layout_)),
          [&staged = staged_, directory = directory_, suffix = data_file_suffix(layout_.order, order)] {
            return staged.new_path(directory, suffix);
          },
          data_options(INT64_MAX, has_updates)};
}

Result<std::vector<FilePtr>> FileWriter::finish_data(columnar::ParquetWriter& writer,
                                                     int64_t sequence) const {
  const std::vector<Field> fields = written_fields(layout_.schema);
  std::vector<FilePtr> files;
  for (const columnar::ParquetFile& written : STROM_TRY(writer.finish())) {
    ContentFile file{.path = written.path,
                     .spec_id = layout_.spec_id,
                     .partition = partition_,
                     .rows = written.rows,
                     .bytes = written.bytes,
                     .split_offsets = written.row_group_offsets,
                     .sequence = sequence};
    for (size_t i = 0; i < fields.size(); ++i) {
      const Field& field = fields[i];
      const MetricsMode mode = metrics_mode(layout_, field);
      if (mode.counts && !field.is_nested())
        file.columns[field.id] = metrics_of(written.columns[i], written.rows, field, mode.bound_length);
    }
    for (const columnar::LeafSize& leaf : written.leaves) {
      if (leaf.column < fields.size() && metrics_mode(layout_, fields[leaf.column]).counts)
        file.columns[leaf.field_id].bytes = leaf.bytes;
    }
    if (layout_.order.id && order_of(file, layout_) != FileOrder::kUnsorted)
      file.sort_order = layout_.order.id;
    files.push_back(std::make_shared<const ContentFile>(std::move(file)));
  }
  return files;
}

Result<ContentFile> FileWriter::write_positions(const Positions& positions, std::string_view suffix) const {
  const columnar::SchemaPtr schema = file_schema(position_delete_fields());
  columnar::ParquetWriter writer(store_, schema, [&] { return staged_.new_path(directory_, suffix); },
                                 {.target_file_bytes = INT64_MAX});
  for (const auto& [path, own] : positions) {
    const auto paths = STROM_TRY(columnar::from_arrow(arrow::MakeArrayFromScalar(
        arrow::StringScalar(path), static_cast<int64_t>(std::min(own.size(), kDeleteBatchRows)))));
    for (auto next = own.begin(); next != own.end();) {
      const int64_t count = std::min<int64_t>(own.end() - next, paths->length());
      auto column = std::make_shared<arrow::Int64Array>(
          count, arrow::Buffer::FromVector(std::vector<int64_t>(next, next + count)));
      next += count;
      STROM_TRY(
          writer.write(arrow::RecordBatch::Make(schema, count, {paths->Slice(0, count), std::move(column)})));
    }
  }
  const std::vector<columnar::ParquetFile> written = STROM_TRY(writer.finish());
  STROM_CHECK(written.size() == 1, "{} delete files in {}", written.size(), directory_);
  return ContentFile{.content = Content::kPositionDeletes,
                     .path = written[0].path,
                     .spec_id = layout_.spec_id,
                     .partition = partition_,
                     .rows = written[0].rows,
                     .bytes = written[0].bytes};
}

Result<FilePtr> FileWriter::write_deletes(const ContentFile& data_file, const DeletedRows& deleted) const {
  Positions positions;
  std::vector<uint32_t>& own = positions[data_file.path];
  visit_set(deleted, 0, deleted.size(), [&own](size_t row) { own.push_back(static_cast<uint32_t>(row)); });
  ContentFile file = STROM_TRY(write_positions(positions, "-deletes.parquet"));
  file.referenced_file = data_file.path;
  file.columns[kDeletePathId] = {.lower = data_file.path, .upper = data_file.path};
  return std::make_shared<const ContentFile>(std::move(file));
}

Result<FilePtr> FileWriter::write_round_deletes(const Positions& positions) const {
  ContentFile file = STROM_TRY(write_positions(positions, kRoundDeletesSuffix));
  // Equal bounds would make it the one delete file of a data file.
  const std::string& first = positions.begin()->first;
  file.columns[kDeletePathId] = {.lower = first.substr(0, first.size() - 1),
                                 .upper = positions.rbegin()->first};
  return std::make_shared<const ContentFile>(std::move(file));
}

Result<std::vector<FilePtr>> FileWriter::finish_vectors(PuffinWriter& vectors) const {
  return vectors.finish(store_, staged_.new_path(directory_, "-deletes.puffin"));
}

}  // namespace strom::iceberg
