#include "columnar/parquet_statistics.h"

#include <arrow/api.h>
#include <parquet/metadata.h>
#include <parquet/schema.h>
#include <parquet/statistics.h>

namespace strom::columnar {

namespace {

template <class T>
T plain_value(const std::string& plain) {
  T value{};
  std::memcpy(&value, plain.data(), std::min(sizeof(T), plain.size()));
  return value;
}

// Parquet has no unit of seconds: such columns are stored as milliseconds.
format::Value temporal_bound(int64_t value, const arrow::DataType& type) {
  const bool is_time = type.id() != arrow::Type::TIMESTAMP;
  const auto unit = is_time ? static_cast<const arrow::TimeType&>(type).unit()
                            : static_cast<const arrow::TimestampType&>(type).unit();
  const arrow::TimestampArray array(arrow::timestamp(std::max(unit, arrow::TimeUnit::MILLI)), 1,
                                    arrow::Buffer::Wrap(&value, 1));
  format::Value timestamp = value_at(array, 0);
  return is_time ? static_cast<int32_t>(timestamp.get<format::Timestamp>().millis) : timestamp;
}

format::Value decode_bound(const std::string& plain, parquet::Type::type physical,
                           const arrow::DataType& type) {
  const int64_t integer =
      physical == parquet::Type::INT32 ? plain_value<int32_t>(plain) : plain_value<int64_t>(plain);
  switch (type.id()) {
    case arrow::Type::BOOL:
      return (integer & 1) != 0;
    case arrow::Type::INT8:
      return static_cast<int8_t>(integer);
    case arrow::Type::INT16:
      return static_cast<int16_t>(integer);
    case arrow::Type::INT32:
    case arrow::Type::DATE32:
      return static_cast<int32_t>(integer);
    case arrow::Type::INT64:
      return integer;
    case arrow::Type::FLOAT:
      return plain_value<float>(plain);
    case arrow::Type::DOUBLE:
      return plain_value<double>(plain);
    case arrow::Type::STRING:
      return plain;
    case arrow::Type::BINARY:
    case arrow::Type::FIXED_SIZE_BINARY:
      return Buffer(plain.begin(), plain.end());
    case arrow::Type::TIME32:
    case arrow::Type::TIME64:
    case arrow::Type::TIMESTAMP:
      return temporal_bound(integer, type);
    case arrow::Type::DECIMAL128: {
      const auto& decimal = static_cast<const arrow::Decimal128Type&>(type);
      const auto unscaled = physical != parquet::Type::INT32 && physical != parquet::Type::INT64
                                ? format::from_big_endian(as_bytes(plain))
                                : Result<format::Int128>(integer);
      if (!unscaled.ok()) return {};
      return format::Decimal{*unscaled, decimal.precision(), decimal.scale()};
    }
    default:
      return {};
  }
}

// Like SQL's order, except that -0.0 comes before 0.0.
bool bound_less(const format::Value& a, const format::Value& b) {
  const auto order = format::sql_order(a, b);
  if (order != 0) return order < 0;
  return a != b && (a == format::Value(-0.0) || a == format::Value(-0.0F));
}

}  // namespace

ColumnStatistics leaf_statistics(const parquet::FileMetaData& footer, int leaf, const arrow::DataType& type) {
  ColumnStatistics column{.null_count = 0};
  bool bounded = true;
  for (int group = 0; group < footer.num_row_groups(); ++group) {
    const auto chunk = footer.RowGroup(group)->ColumnChunk(leaf);
    const auto statistics = chunk->is_stats_set() ? chunk->encoded_statistics() : nullptr;
    if (statistics == nullptr || !statistics->has_null_count) return {};
    *column.null_count += statistics->null_count;
    if (statistics->null_count == chunk->num_values()) continue;
    bounded = bounded && statistics->has_min && statistics->has_max && chunk->type() != parquet::Type::INT96;
    if (!bounded) continue;
    format::Value min = decode_bound(statistics->min(), chunk->type(), type);
    format::Value max = decode_bound(statistics->max(), chunk->type(), type);
    bounded = format::sql_order(min, max) <= 0;
    if (column.min.is_null() || bound_less(min, column.min)) column.min = std::move(min);
    if (column.max.is_null() || bound_less(column.max, max)) column.max = std::move(max);
  }
  return bounded ? column : ColumnStatistics{.null_count = column.null_count};
}

ColumnStatistics chunk_statistics(const parquet::ColumnChunkMetaData& chunk, const arrow::DataType& type) {
  const auto statistics = chunk.is_stats_set() ? chunk.encoded_statistics() : nullptr;
  if (statistics == nullptr) return {};
  ColumnStatistics column;
  if (statistics->has_null_count) column.null_count = statistics->null_count;
  if (!statistics->has_min || !statistics->has_max || chunk.type() == parquet::Type::INT96) return column;
  column.min = decode_bound(statistics->min(), chunk.type(), type);
  column.max = decode_bound(statistics->max(), chunk.type(), type);
  return column;
}

std::vector<ColumnStatistics> footer_statistics(const parquet::FileMetaData& footer,
                                                const arrow::Schema& schema) {
  std::vector<ColumnStatistics> columns(static_cast<size_t>(schema.num_fields()));
  const parquet::SchemaDescriptor& stored = *footer.schema();
  for (int leaf = 0; leaf < stored.num_columns(); ++leaf) {
    const parquet::schema::Node& root = *stored.GetColumnRoot(leaf);
    if (!root.is_primitive()) continue;
    const int field = stored.group_node()->FieldIndex(root);
    columns[static_cast<size_t>(field)] = leaf_statistics(footer, leaf, *schema.field(field)->type());
  }
  return columns;
}

}  // namespace strom::columnar
