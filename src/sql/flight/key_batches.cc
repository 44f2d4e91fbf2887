#include "sql/flight/key_batches.h"

#include <arrow/array.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "columnar/arrow_status.h"
#include "scan/key_lookup.h"

namespace strom::sql {

namespace {

// Returns the type whose Arrow arrays have the layout of DuckDB's.
model::DataType with_exported_layout(model::DataType type) {
  using enum model::TypeRoot;
  if (type.root == kBinary) return model::DataType::bytes();
  if (type.root == kTime || type.root == kTimestampLtz) type.precision = type.precision <= 6 ? 6 : 9;
  type.nullable = true;
  for (model::DataType& child : type.children) child = with_exported_layout(std::move(child));
  for (model::DataField& field : type.fields) field.type = with_exported_layout(std::move(field.type));
  return type;
}

std::optional<model::DataType> key_parameter_type(const arrow::DataType& type) {
  using model::DataType;
  switch (type.id()) {
    case arrow::Type::NA:
    case arrow::Type::STRING:
    case arrow::Type::LARGE_STRING:
      return DataType::string();
    case arrow::Type::BOOL:
      return DataType::boolean();
    case arrow::Type::INT8:
    case arrow::Type::INT16:
    case arrow::Type::INT32:
    case arrow::Type::INT64:
      return DataType::big_int();
    case arrow::Type::BINARY:
    case arrow::Type::FIXED_SIZE_BINARY:
      return DataType::bytes();
    case arrow::Type::DATE32:
      return DataType::date();
    case arrow::Type::DECIMAL128: {
      const auto& decimal = static_cast<const arrow::Decimal128Type&>(type);
      if (decimal.scale() < 0 || decimal.scale() > decimal.precision()) return std::nullopt;
      return DataType::decimal(decimal.precision(), decimal.scale());
    }
    case arrow::Type::TIMESTAMP:
      return static_cast<const arrow::TimestampType&>(type).timezone().empty() ? DataType::timestamp()
                                                                               : DataType::timestamp_ltz();
    default:
      return std::nullopt;
  }
}

format::Value key_parameter_value(const arrow::Array& array, int64_t row) {
  if (array.type_id() != arrow::Type::LARGE_STRING || array.IsNull(row))
    return columnar::value_at(array, row);
  return static_cast<const arrow::LargeStringArray&>(array).GetString(row);
}

std::optional<serve::KeyParameter> key_parameter_at(const arrow::Array& array, int64_t row) {
  if (array.type_id() != arrow::Type::LIST) {
    std::optional<model::DataType> type = key_parameter_type(*array.type());
    if (!type) return std::nullopt;
    // DuckDB takes a bound string for a literal.
    if (type->root == model::TypeRoot::kString) type.reset();
    return serve::KeyParameter{key_parameter_value(array, row), std::move(type)};
  }
  const auto& list = static_cast<const arrow::ListArray&>(array);
  const std::optional<model::DataType> element = key_parameter_type(*list.value_type());
  if (!element || list.IsNull(row) || static_cast<size_t>(list.value_length(row)) > serve::kMaxKeys)
    return std::nullopt;
  format::ArrayValue values;
  for (int64_t i = 0; i < list.value_length(row); ++i)
    values.elements.push_back(key_parameter_value(*list.values(), list.value_offset(row) + i));
  return serve::KeyParameter{std::move(values), model::DataType::array(*element)};
}

}  // namespace

std::shared_ptr<arrow::DataType> exported_type(const model::DataType& type, const std::string& time_zone) {
  using enum model::TypeRoot;
  if (type.root == kArray) return arrow::list(arrow::field("l", exported_type(type.element(), time_zone)));
  if (type.root == kMap)
    return arrow::map(exported_type(type.key(), time_zone), exported_type(type.value(), time_zone));
  if (type.root == kTimestampLtz)
    return arrow::timestamp(type.precision <= 6 ? arrow::TimeUnit::MICRO : arrow::TimeUnit::NANO, time_zone);
  if (type.root != kRow) return columnar::arrow_type(with_exported_layout(type));
  arrow::FieldVector fields;
  for (const model::DataField& field : type.fields)
    fields.push_back(arrow::field(field.name, exported_type(field.type, time_zone)));
  return arrow::struct_(fields);
}

columnar::SchemaPtr exported_schema(const serve::KeyDescription& description, const std::string& time_zone) {
  arrow::FieldVector fields;
  for (const serve::KeyColumn& column : description.columns)
    fields.push_back(arrow::field(column.name, exported_type(column.type, time_zone)));
  return arrow::schema(std::move(fields));
}

Result<columnar::Batch> exported_batch(const serve::KeyResult& result, const columnar::SchemaPtr& schema) {
  std::vector<model::Column> columns;
  columns.reserve(result.description->columns.size());
  for (const serve::KeyColumn& column : result.description->columns)
    columns.push_back({std::to_string(columns.size()), with_exported_layout(column.type)});
  const columnar::Batch batch = STROM_TRY(scan::batch_of_rows(columns, result.rows));
  arrow::ArrayVector arrays;
  for (int i = 0; i < batch->num_columns(); ++i)
    arrays.push_back(STROM_TRY(columnar::from_arrow(batch->column(i)->View(schema->field(i)->type()))));
  return arrow::RecordBatch::Make(schema, batch->num_rows(), std::move(arrays));
}

std::optional<std::vector<serve::KeyParameter>> key_parameters(const arrow::RecordBatch& batch, int64_t row) {
  std::vector<serve::KeyParameter> parameters;
  for (int i = 0; i < batch.num_columns(); ++i) {
    std::optional<serve::KeyParameter> parameter = key_parameter_at(*batch.column(i), row);
    if (!parameter || batch.column_name(i) != std::to_string(i + 1)) return std::nullopt;
    parameters.push_back(*std::move(parameter));
  }
  return parameters;
}

}  // namespace strom::sql
