#include "columnar/batch.h"

#include <charconv>

#include <arrow/api.h>
#include <arrow/compute/api_vector.h>
#include <arrow/compute/initialize.h>
#include <arrow/util/byte_size.h>

#include "columnar/arrow_status.h"

namespace strom::columnar {

namespace {

constexpr const char* kFieldIdKey = "PARQUET:field_id";

arrow::TimeUnit::type unit_of(int32_t precision) {
  if (precision == 0) return arrow::TimeUnit::SECOND;
  if (precision <= 3) return arrow::TimeUnit::MILLI;
  return precision <= 6 ? arrow::TimeUnit::MICRO : arrow::TimeUnit::NANO;
}

std::shared_ptr<arrow::Field> arrow_field(const std::string& name, const model::DataType& type) {
  return arrow::field(name, arrow_type(type), type.nullable);
}

format::Timestamp timestamp_of(int64_t value, arrow::TimeUnit::type unit) {
  if (unit == arrow::TimeUnit::SECOND) return {static_cast<int64_t>(static_cast<uint64_t>(value) * 1000)};
  if (unit == arrow::TimeUnit::MILLI) return {value};
  const int64_t per_milli = unit == arrow::TimeUnit::MICRO ? 1'000 : 1'000'000;
  const int64_t rest = (value % per_milli + per_milli) % per_milli;
  return {value / per_milli - (value % per_milli < 0 ? 1 : 0),
          static_cast<int32_t>(rest * (1'000'000 / per_milli))};
}

template <class T>
T raw_value(const arrow::Array& array, int64_t row) {
  return array.data()->GetValues<T>(1)[row];
}

Buffer buffer_of(std::string_view bytes) { return {bytes.begin(), bytes.end()}; }

}  // namespace

Status initialize_arrow() { return from_arrow(arrow::compute::Initialize()); }

std::shared_ptr<arrow::DataType> arrow_type(const model::DataType& type) {
  using enum model::TypeRoot;
  switch (type.root) {
    case kChar:
    case kString:
      return arrow::utf8();
    case kBoolean:
      return arrow::boolean();
    case kBinary:
      return arrow::fixed_size_binary(type.length);
    case kBytes:
      return arrow::binary();
    case kDecimal:
      return arrow::decimal128(type.precision, type.scale);
    case kTinyInt:
      return arrow::int8();
    case kSmallInt:
      return arrow::int16();
    case kInteger:
      return arrow::int32();
    case kBigInt:
      return arrow::int64();
    case kFloat:
      return arrow::float32();
    case kDouble:
      return arrow::float64();
    case kDate:
      return arrow::date32();
    case kTime:
      return type.precision <= 3 ? arrow::time32(unit_of(type.precision))
                                 : arrow::time64(unit_of(type.precision));
    case kTimestamp:
      return arrow::timestamp(unit_of(type.precision));
    case kTimestampLtz:
      return arrow::timestamp(unit_of(type.precision), "UTC");
    case kArray:
      return arrow::list(arrow_field("element", type.element()));
    case kMap:
      return arrow::map(arrow_type(type.key()), arrow_field("value", type.value()));
    case kRow:
      break;
  }
  arrow::FieldVector fields;
  for (const model::DataField& field : type.fields) fields.push_back(arrow_field(field.name, field.type));
  return arrow::struct_(fields);
}

SchemaPtr row_schema(const std::vector<model::Column>& columns) {
  arrow::FieldVector fields;
  for (const model::Column& column : columns) fields.push_back(arrow_field(column.name, column.type));
  return arrow::schema(std::move(fields));
}

SchemaPtr change_schema(const std::vector<model::Column>& columns) {
  arrow::FieldVector fields = row_schema(columns)->fields();
  fields.push_back(arrow::field(kBucketColumn, arrow::int32(), false));
  fields.push_back(arrow::field(kOffsetColumn, arrow::int64(), false));
  fields.push_back(arrow::field(kTimestampColumn, arrow::timestamp(arrow::TimeUnit::MILLI, "UTC"), false));
  fields.push_back(arrow::field(kChangeColumn, arrow::int8(), false));
  return arrow::schema(std::move(fields));
}

std::shared_ptr<arrow::Field> with_field_id(const std::shared_ptr<arrow::Field>& field, int32_t id) {
  return field->WithMetadata(arrow::key_value_metadata({kFieldIdKey}, {std::to_string(id)}));
}

int32_t field_id(const arrow::Field& field) {
  const int index = field.metadata() == nullptr ? -1 : field.metadata()->FindKey(kFieldIdKey);
  int32_t id = -1;
  if (index < 0) return id;
  const std::string& text = field.metadata()->value(index);
  std::from_chars(text.data(), text.data() + text.size(), id);
  return id;
}

Result<Batch> concatenate(const std::vector<Batch>& batches) {
  if (batches.size() == 1) return batches.front();
  return from_arrow(arrow::ConcatenateRecordBatches(batches));
}

Result<Batch> take(const Batch& batch, const std::vector<int32_t>& rows) {
  const auto count = std::ssize(rows);
  if (count == 0) return batch->Slice(0, 0);
  const arrow::Int32Array indices(count, arrow::Buffer::Wrap(rows));
  arrow::ArrayVector columns;
  for (const auto& column : batch->columns()) {
    columns.push_back(STROM_TRY(from_arrow(arrow::compute::Take(*column, indices))));
  }
  return arrow::RecordBatch::Make(batch->schema(), count, std::move(columns));
}

size_t memory_of(const arrow::RecordBatch& batch) {
  constexpr size_t kColumnOverhead =
      512;  // array objects and allocation padding, which small batches consist of
  return static_cast<size_t>(arrow::util::TotalBufferSize(batch)) +
         kColumnOverhead * static_cast<size_t>(batch.num_columns());
}

format::Value value_at(const arrow::Array& array, int64_t row) {
  if (array.IsNull(row)) return {};
  const arrow::DataType& type = *array.type();
  switch (type.id()) {
    case arrow::Type::BOOL:
      return static_cast<const arrow::BooleanArray&>(array).Value(row);
    case arrow::Type::INT8:
      return raw_value<int8_t>(array, row);
    case arrow::Type::INT16:
      return raw_value<int16_t>(array, row);
    case arrow::Type::INT32:
    case arrow::Type::DATE32:
      return raw_value<int32_t>(array, row);
    case arrow::Type::INT64:
      return raw_value<int64_t>(array, row);
    case arrow::Type::FLOAT:
      return raw_value<float>(array, row);
    case arrow::Type::DOUBLE:
      return raw_value<double>(array, row);
    case arrow::Type::STRING:
      return static_cast<const arrow::StringArray&>(array).GetString(row);
    case arrow::Type::BINARY:
      return buffer_of(static_cast<const arrow::BinaryArray&>(array).GetView(row));
    case arrow::Type::FIXED_SIZE_BINARY:
      return buffer_of(static_cast<const arrow::FixedSizeBinaryArray&>(array).GetView(row));
    case arrow::Type::DECIMAL128: {
      const auto& decimal_type = static_cast<const arrow::Decimal128Type&>(type);
      format::Decimal decimal{0, decimal_type.precision(), decimal_type.scale()};
      std::memcpy(&decimal.unscaled, static_cast<const arrow::Decimal128Array&>(array).GetValue(row), 16);
      return decimal;
    }
    case arrow::Type::TIME32:
    case arrow::Type::TIME64: {
      const int64_t value =
          type.id() == arrow::Type::TIME32 ? raw_value<int32_t>(array, row) : raw_value<int64_t>(array, row);
      return static_cast<int32_t>(
          timestamp_of(value, static_cast<const arrow::TimeType&>(type).unit()).millis);
    }
    case arrow::Type::TIMESTAMP:
      return timestamp_of(raw_value<int64_t>(array, row),
                          static_cast<const arrow::TimestampType&>(type).unit());
    default:
      return {};
  }
}

}  // namespace strom::columnar
