#include "columnar/parquet_reader.h"

#include <arrow/api.h>
#include <arrow/util/bitmap_ops.h>
#include <parquet/arrow/reader.h>
#include <parquet/arrow/schema.h>
#include <parquet/file_reader.h>
#include <parquet/statistics.h>

#include "base/bit_words.h"
#include "columnar/arrow_status.h"
#include "columnar/parquet_footer.h"
#include "columnar/row_groups.h"
#include "columnar/store_file.h"
#include "lake/caching_store.h"

namespace strom::columnar {

namespace {

constexpr int64_t kReadBatchRows = 8192;
constexpr int64_t kReadBatchBytes = int64_t{8} << 20;
constexpr int64_t kColumnBufferBytes = int64_t{1} << 20;
// The request for the footer has fetched a smaller file whole.
constexpr int64_t kMinCoalescedFileBytes = int64_t{256} << 10;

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
  Status open(lake::Store& store, const std::string& path, int64_t bytes, const SchemaPtr& schema,
              const ColumnRules& rules, const ParquetSelection& selection) {
    auto file = open_store_file(store, path, bytes);
    schema_ = schema;
    deleted_ = selection.deleted;
    if (store.caching() != nullptr) {
      store.caching()->note_opened(path);
      footer_ = read_footer(store, path, bytes, file);
    }
    auto reader = STROM_TRY(open_reader(file, false, {}));
    if (footer_->num_rows() != selection.file_rows.value_or(footer_->num_rows())) {
      return make_error(ErrorCode::kCorruptRecord, "it does not have the {} rows that its manifest lists",
                        *selection.file_rows);
    }
    const auto resolved = STROM_TRY(resolve(*reader, rules));
    groups_ = choose_row_groups(*footer_, leaf_ranges(*reader, resolved, selection.ranges),
                                selection.first_row, selection.end_row);
    for (const RowGroup& group : groups_) rows_left_ += group.rows;
    if (groups_.empty()) return {};
    if (bytes >= kMinCoalescedFileBytes) {
      const std::vector<int> leaves = stored_leaves(*reader, resolved);
      std::vector<CoalescedRange> ranges;
      std::vector<lake::Extent> planned;
      if (selection.coalesce_reads) ranges = coalesce_chunks(*footer_, groups_, leaves, bytes);
      if (is_cached_file(store, path)) planned = planned_reads(*footer_, groups_, leaves, bytes);
      whole_chunks_ = !ranges.empty();
      if (whole_chunks_ || !planned.empty()) {
        file = open_store_file(store, path, bytes, ranges, planned);
        reader = STROM_TRY(open_reader(file, false, {}));
      }
    }
    const auto nanos = [](const auto& field) { return has_nanoseconds(*field->type()); };
    if (std::ranges::any_of(schema->fields(), nanos)) {
      STROM_TRY(add_part(STROM_TRY(open_reader(file, true, {})), rules, true));
    } else {
      // Dictionaries end a batch with its row group, so a second reader would get out of step.
      const std::vector<int> leaves = use_dictionaries(*reader, resolved, selection);
      narrow_decimals_ = use_narrow_decimals(*reader, resolved, selection);
      if (!leaves.empty() || narrow_decimals_) reader = STROM_TRY(open_reader(file, false, leaves));
    }
    return add_part(std::move(reader), rules, false);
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
    return deleted_ == nullptr ? batch : without_deleted(*batch);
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

  using Reader = parquet::arrow::FileReader;

  Result<std::unique_ptr<Reader>> open_reader(const std::shared_ptr<arrow::io::RandomAccessFile>& file,
                                              bool nanoseconds, const std::vector<int>& dictionary_leaves) {
    parquet::ReaderProperties properties;
    if (!whole_chunks_) properties.enable_buffered_stream();
    properties.set_buffer_size(kColumnBufferBytes);
    parquet::arrow::FileReaderBuilder builder;
    STROM_TRY(from_arrow(builder.Open(file, properties, footer_)));
    footer_ = builder.raw_reader()->metadata();
    parquet::ArrowReaderProperties arrow_properties(false);
    arrow_properties.set_pre_buffer(false);
    arrow_properties.set_batch_size(batch_rows_of(*footer_));
    arrow_properties.set_coerce_int96_timestamp_unit(nanoseconds ? arrow::TimeUnit::NANO
                                                                 : arrow::TimeUnit::MICRO);
    arrow_properties.set_smallest_decimal_enabled(narrow_decimals_);
    for (const int leaf : dictionary_leaves) arrow_properties.set_read_dictionary(leaf, true);
    return from_arrow(builder.properties(arrow_properties)->Build());
  }

  Result<std::vector<ResolvedColumn>> resolve(const Reader& reader, const ColumnRules& rules) const {
    const auto& stored = reader.manifest().schema_fields;
    arrow::FieldVector fields;
    for (const auto& field : stored) fields.push_back(field.field);
    return resolve_columns(fields, schema_->fields(), rules,
                           [&](size_t i) { return has_only_nulls(*footer_, stored[i]); });
  }

  static std::vector<int> stored_leaves(const Reader& reader, const std::vector<ResolvedColumn>& resolved) {
    std::vector<int> leaves;
    for (const ResolvedColumn& column : resolved) {
      if (column.stored) add_leaves(reader.manifest().schema_fields[*column.stored], leaves);
    }
    return leaves;
  }

  // Null unless the wanted column of this name is stored, and not nested.
  const parquet::arrow::SchemaField* stored_leaf(const Reader& reader,
                                                 const std::vector<ResolvedColumn>& resolved,
                                                 const std::string& name) const {
    const int wanted = schema_->GetFieldIndex(name);
    const auto position = wanted < 0 ? std::nullopt : resolved[static_cast<size_t>(wanted)].stored;
    if (!position || !reader.manifest().schema_fields[*position].is_leaf()) return nullptr;
    return &reader.manifest().schema_fields[*position];
  }

  std::vector<LeafRange> leaf_ranges(const Reader& reader, const std::vector<ResolvedColumn>& resolved,
                                     const std::vector<ColumnRange>& ranges) const {
    std::vector<LeafRange> result;
    for (const ColumnRange& range : ranges) {
      if (const auto* leaf = stored_leaf(reader, resolved, range.column))
        result.push_back({leaf->column_index, leaf->field->type(), range});
    }
    return result;
  }

  // Returns the leaves to read as dictionaries, and changes their types in the wanted schema.
  std::vector<int> use_dictionaries(const Reader& reader, const std::vector<ResolvedColumn>& resolved,
                                    const ParquetSelection& selection) {
    std::vector<int> leaves;
    arrow::FieldVector fields = schema_->fields();
    for (auto& field : fields) {
      if (field->type()->id() != arrow::Type::STRING || !selection.compact.contains(field->name())) continue;
      const auto* leaf = stored_leaf(reader, resolved, field->name());
      if (leaf == nullptr || leaf->field->type()->id() != arrow::Type::STRING ||
          !has_small_dictionaries(*footer_, groups_, leaf->column_index))
        continue;
      leaves.push_back(leaf->column_index);
      field = field->WithType(arrow::dictionary(arrow::int32(), arrow::utf8()));
    }
    if (!leaves.empty()) schema_ = arrow::schema(std::move(fields));
    return leaves;
  }

  // A reader narrows all its decimals or none. If it may, this changes their types in the wanted schema.
  bool use_narrow_decimals(const Reader& reader, const std::vector<ResolvedColumn>& resolved,
                           const ParquetSelection& selection) {
    arrow::FieldVector fields = schema_->fields();
    std::ptrdiff_t narrowed = 0;
    for (auto& field : fields) {
      if (field->type()->id() != arrow::Type::DECIMAL128 || !selection.compact.contains(field->name()))
        continue;
      const auto* leaf = stored_leaf(reader, resolved, field->name());
      if (leaf == nullptr || !leaf->field->type()->Equals(*field->type())) continue;
      const parquet::Type::type stored = footer_->schema()->Column(leaf->column_index)->physical_type();
      if (stored != parquet::Type::INT32 && stored != parquet::Type::INT64) continue;
      const auto& type = static_cast<const arrow::DecimalType&>(*field->type());
      field = field->WithType(arrow::smallest_decimal(type.precision(), type.scale()));
      ++narrowed;
    }
    const auto is_decimal = [this](int leaf) {
      return footer_->schema()->Column(leaf)->logical_type()->is_decimal();
    };
    if (narrowed == 0 || narrowed != std::ranges::count_if(stored_leaves(reader, resolved), is_decimal))
      return false;
    schema_ = arrow::schema(std::move(fields));
    return true;
  }

  Status add_part(std::unique_ptr<Reader> reader, const ColumnRules& rules, bool nanoseconds) {
    Part part{.reader = std::move(reader)};
    const std::vector<int> leaves = STROM_TRY(choose_columns(part, rules, nanoseconds));
    if (leaves.empty()) return {};
    std::vector<int> groups;
    groups.reserve(groups_.size());
    for (const RowGroup& group : groups_) groups.push_back(group.index);
    part.batches = STROM_TRY(from_arrow(part.reader->GetRecordBatchReader(groups, leaves)));
    parts_.push_back(std::move(part));
    return {};
  }

  // A batch may span row groups that are not neighbours in the file.
  Result<Batch> without_deleted(const Batch& batch) {
    if (rows_left_ < 0)
      return make_error(ErrorCode::kCorruptRecord, "a column has more rows than the footer says");
    const int64_t rows = batch->num_rows();
    std::vector<uint8_t> live(static_cast<size_t>(arrow::bit_util::BytesForBits(rows)), UINT8_MAX);
    const auto* deleted = reinterpret_cast<const uint8_t*>(words_of(*deleted_).data());
    for (int64_t row = 0; row < rows;) {
      for (; row_in_group_ == groups_[group_].rows; row_in_group_ = 0) ++group_;
      const int64_t count = std::min(rows - row, groups_[group_].rows - row_in_group_);
      const int64_t position = groups_[group_].first_row + row_in_group_;
      if (const int64_t listed = std::min(count, std::ssize(*deleted_) - position); listed > 0)
        arrow::internal::InvertBitmap(deleted, position, listed, live.data(), row);
      row += count;
      row_in_group_ += count;
    }
    return filter_rows(batch, std::move(live));
  }

  // Returns the leaves of the columns that the part reads.
  Result<std::vector<int>> choose_columns(Part& part, const ColumnRules& rules, bool nanoseconds) {
    const auto& stored = part.reader->manifest().schema_fields;
    const std::vector<ResolvedColumn> resolved = STROM_TRY(resolve(*part.reader, rules));
    std::vector<int> leaves;
    for (size_t i = 0; i < resolved.size(); ++i) {
      const arrow::Field& wanted = *schema_->fields()[i];
      if (has_nanoseconds(*wanted.type()) != nanoseconds) continue;
      if (const auto position = resolved[i].stored) {
        add_leaves(stored[*position], leaves);
        part.columns.push_back({stored[*position].field->name(), wanted.name(), resolved[i].type});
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
  std::vector<RowGroup> groups_;
  bool whole_chunks_ = false;  // Each column chunk is one read.
  bool narrow_decimals_ = false;
  int64_t rows_left_ = 0;
  std::shared_ptr<const std::vector<bool>> deleted_;
  size_t group_ = 0;  // of the next row; only kept up to date if there are deleted rows
  int64_t row_in_group_ = 0;
};

// Parquet reports some corruption by exceptions.
template <class F, class R = std::invoke_result_t<F>>
R reading(lake::Store& store, const std::string& path, int64_t bytes, F work) {
  try {
    R result = work();
    if (result.ok()) return result;
    forget_parquet_file(store, path, bytes);
    return in_context(result.error(), "cannot read {}", path);
  } catch (const std::exception& thrown) {
    forget_parquet_file(store, path, bytes);
    return make_error(ErrorCode::kCorruptRecord, "cannot read {}: {}", path, thrown.what());
  }
}

}  // namespace

Result<BatchStream> read_parquet(lake::Store& store, const std::string& path, int64_t bytes,
                                 const SchemaPtr& schema, const ColumnRules& rules,
                                 const ParquetSelection& selection) {
  auto cursor = std::make_unique<ParquetCursor>();
  STROM_TRY(reading(store, path, bytes,
                    [&] { return cursor->open(store, path, bytes, schema, rules, selection); }));
  return BatchStream([cursor = std::move(cursor), &store, path, bytes] {
    return reading(store, path, bytes, [&] { return cursor->next(); });
  });
}

}  // namespace strom::columnar
