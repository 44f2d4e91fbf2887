// convert() and conform() of batch.h.
#include <cfloat>
#include <cmath>

#include <arrow/api.h>
#include <arrow/compute/cast.h>

#include "columnar/arrow_status.h"
#include "columnar/batch.h"

namespace strom::columnar {

namespace {

using ArrayPtr = std::shared_ptr<arrow::Array>;
using TypePtr = std::shared_ptr<arrow::DataType>;

Error not_convertible(const arrow::DataType& from, const arrow::DataType& to) {
  return make_error(ErrorCode::kCorruptRecord, "cannot convert {} to {}", from.ToString(), to.ToString());
}

ArrayPtr with_type(const arrow::Array& array, const TypePtr& type) {
  auto data = array.data()->Copy();
  data->type = type;
  return arrow::MakeArray(data);
}

// Nested arrays keep their own buffers and offset.
Result<ArrayPtr> convert_struct(const arrow::Array& array, const TypePtr& type, bool by_position) {
  if (array.type_id() != arrow::Type::STRUCT || (by_position && array.num_fields() != type->num_fields()))
    return not_convertible(*array.type(), *type);
  const auto& stored = static_cast<const arrow::StructType&>(*array.type());
  auto data = array.data()->Copy();
  data->type = type;
  data->child_data.clear();
  for (int i = 0; i < type->num_fields(); ++i) {
    const arrow::Field& field = *type->field(i);
    const int index = by_position ? i : stored.GetFieldIndex(field.name());
    if (index < 0 && !field.nullable())
      return make_error(ErrorCode::kCorruptRecord, "its NOT NULL field {} is missing", field.name());
    const ArrayPtr child = index < 0 ? std::make_shared<arrow::NullArray>(array.offset() + array.length())
                                     : arrow::MakeArray(array.data()->child_data[static_cast<size_t>(index)]);
    data->child_data.push_back(STROM_TRY(convert(child, field.type()))->data());
  }
  return arrow::MakeArray(data);
}

Result<ArrayPtr> convert_list(ArrayPtr array, const TypePtr& type) {
  if (array->type_id() == arrow::Type::LARGE_LIST || array->type_id() == arrow::Type::FIXED_SIZE_LIST)
    array = STROM_TRY(from_arrow(arrow::compute::Cast(*array, arrow::list(array->type()->field(0)))));
  if (array->type_id() != arrow::Type::LIST && array->type_id() != arrow::Type::MAP)
    return not_convertible(*array->type(), *type);
  auto data = array->data()->Copy();
  data->type = type;
  const ArrayPtr items = arrow::MakeArray(data->child_data[0]);
  const TypePtr& item_type = type->field(0)->type();
  data->child_data[0] = STROM_TRY(type->id() == arrow::Type::MAP ? convert_struct(*items, item_type, true)
                                                                 : convert(items, item_type))
                            ->data();
  return arrow::MakeArray(data);
}

// Arrow's cast would round silently.
bool fits_float(const arrow::Array& doubles) {
  const auto* values = doubles.data()->GetValues<double>(1);
  for (int64_t i = 0; i < doubles.length(); ++i) {
    if (doubles.IsValid(i) && std::isfinite(values[i]) &&
        (std::abs(values[i]) > FLT_MAX || static_cast<double>(static_cast<float>(values[i])) != values[i]))
      return false;
  }
  return true;
}

// Arrow's cast rounds towards zero, which would move instants before 1970 forward.
Result<ArrayPtr> convert_timestamps(const ArrayPtr& array, const TypePtr& type) {
  const auto from = static_cast<const arrow::TimestampType&>(*array->type()).unit();
  const auto to = static_cast<const arrow::TimestampType&>(*type).unit();
  if (from == to) return with_type(*array, type);
  int64_t factor = 1;
  for (int step = std::abs(from - to); step > 0; --step) factor *= 1000;
  const int64_t* values = array->data()->GetValues<int64_t>(1);
  std::vector<int64_t> converted(static_cast<size_t>(array->offset() + array->length()));
  int64_t* out = converted.data() + array->offset();
  for (int64_t i = 0; i < array->length(); ++i) {
    if (from > to) {
      out[i] = values[i] / factor - (values[i] % factor < 0 ? 1 : 0);
    } else if (__builtin_mul_overflow(values[i], factor, &out[i]) && array->IsValid(i)) {
      return make_error(ErrorCode::kCorruptRecord, "the {} value {} is outside the range of {}",
                        array->type()->ToString(), values[i], type->ToString());
    }
  }
  auto data = array->data()->Copy();
  data->type = type;
  data->buffers[1] = arrow::Buffer::FromVector(std::move(converted));
  return arrow::MakeArray(data);
}

}  // namespace

Result<ArrayPtr> convert(const ArrayPtr& array, const TypePtr& type) {
  if (array->type_id() == arrow::Type::NA) return from_arrow(arrow::MakeArrayOfNull(type, array->length()));
  if (type->id() == arrow::Type::STRUCT) return convert_struct(*array, type, false);
  if (arrow::is_nested(type->id())) return convert_list(array, type);
  if (array->type()->Equals(*type)) return array;
  if (array->type_id() == arrow::Type::TIMESTAMP && type->id() == arrow::Type::TIMESTAMP) {
    return convert_timestamps(array, type);
  }
  if (array->type_id() == arrow::Type::DOUBLE && type->id() == arrow::Type::FLOAT && !fits_float(*array))
    return not_convertible(*array->type(), *type);
  auto options = arrow::compute::CastOptions::Safe();
  options.allow_time_truncate = true;
  return from_arrow(arrow::compute::Cast(*array, type, options));
}

Result<Batch> conform(const Batch& batch, const SchemaPtr& schema) {
  arrow::ArrayVector columns;
  for (const auto& field : schema->fields()) {
    const ArrayPtr found = batch->GetColumnByName(field->name());
    auto column = found != nullptr ? convert(found, field->type())
                                   : from_arrow(arrow::MakeArrayOfNull(field->type(), batch->num_rows()));
    if (!column.ok()) return in_context(column.error(), "column {}", field->name());
    if (!field->nullable() && (*column)->null_count() > 0) {
      return make_error(ErrorCode::kCorruptRecord, "column {} is NOT NULL but has a null", field->name());
    }
    columns.push_back(*std::move(column));
  }
  return arrow::RecordBatch::Make(schema, batch->num_rows(), std::move(columns));
}

}  // namespace strom::columnar
