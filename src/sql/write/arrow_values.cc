#include "sql/write/arrow_values.h"

#include <algorithm>
#include <cmath>

#include <arrow/api.h>
#include <arrow/compute/api_vector.h>
#include <arrow/compute/cast.h>
#include <arrow/extension_type.h>

#include "base/display_text.h"
#include "columnar/arrow_status.h"
#include "columnar/batch.h"

namespace strom::sql {

namespace {

using columnar::from_arrow;
using InputArray = std::shared_ptr<arrow::Array>;
using InputValues = std::vector<format::Value>;

bool is_text_type(arrow::Type::type id) { return arrow::is_string(id) || id == arrow::Type::STRING_VIEW; }
bool is_bytes_type(arrow::Type::type id) {
  return arrow::is_binary(id) || id == arrow::Type::BINARY_VIEW || id == arrow::Type::FIXED_SIZE_BINARY;
}
bool is_sequence_type(arrow::Type::type id) {
  return arrow::is_list(id) || arrow::is_list_view(id) || id == arrow::Type::MAP;
}

bool is_uuid_type(const arrow::DataType& type) {
  return type.id() == arrow::Type::EXTENSION &&
         static_cast<const arrow::ExtensionType&>(type).extension_name() == "arrow.uuid";
}

Result<InputArray> cast_input(const InputArray& array, const std::shared_ptr<arrow::DataType>& type) {
  return array->type()->Equals(*type) ? array : from_arrow(arrow::compute::Cast(*array, type));
}

// Without dictionary, run-end and extension layers.
Result<InputArray> plain_array(const InputArray& array) {
  if (array->type_id() == arrow::Type::EXTENSION)
    return plain_array(static_cast<const arrow::ExtensionArray&>(*array).storage());
  if (array->type_id() == arrow::Type::RUN_END_ENCODED)
    return plain_array(STROM_TRY(from_arrow(arrow::compute::RunEndDecode(array))).make_array());
  if (array->type_id() != arrow::Type::DICTIONARY) return array;
  const auto& encoded = static_cast<const arrow::DictionaryArray&>(*array);
  InputArray dictionary = encoded.dictionary();
  if (dictionary->type_id() == arrow::Type::STRING_VIEW)
    dictionary = STROM_TRY(cast_input(dictionary, arrow::large_utf8()));
  return plain_array(STROM_TRY(from_arrow(arrow::compute::Take(*dictionary, *encoded.indices()))));
}

InputValues values_as_they_are(const arrow::Array& array) {
  InputValues values(static_cast<size_t>(array.length()));
  for (size_t row = 0; row < values.size(); ++row)
    values[row] = columnar::value_at(array, static_cast<int64_t>(row));
  return values;
}

InputValues uuid_texts(const arrow::Array& bytes) {
  InputValues values = values_as_they_are(bytes);
  for (format::Value& value : values) {
    if (value.is_null()) continue;
    std::string text = to_hex(value.get<Buffer>());
    for (const size_t dash : {8UZ, 13UZ, 18UZ, 23UZ}) text.insert(dash, "-");
    value = std::move(text);
  }
  return values;
}

// DuckDB exports the fields of ROW(1, 'x') as element1, element2 and so on, unless they have no name at all.
bool has_unnamed_fields(const arrow::DataType& given, const model::DataType& row) {
  for (int i = 0; i < given.num_fields(); ++i) {
    const std::string& name = given.field(i)->name();
    if (!name.empty() && name != fmt::format("element{}", i + 1)) return false;
    if (std::ranges::count(row.fields, name, &model::DataField::name) > 0) return false;
  }
  return given.num_fields() > 0;
}

class InputConverter {
 public:
  InputConverter(const text::CellRules& rules, bool& rounded, const ConversionOverride& first)
      : rules_(rules), rounded_(rounded), first_(first) {}

  Result<InputValues> convert(const InputArray& given, const model::DataType& type) {
    const InputArray array = STROM_TRY(plain_array(given));
    const arrow::Type::type id = array->type_id();
    using enum model::TypeRoot;
    if (id == arrow::Type::NA) return InputValues(static_cast<size_t>(array->length()));
    if (is_uuid_type(*given->type()) && (type.root == kString || type.root == kChar))
      return uuid_texts(*array);
    if (first_) {
      if (auto values = STROM_TRY(first_(array, type))) return *std::move(values);
    }
    if (is_text_type(id)) return through_text(array, type, rules_);
    if (is_bytes_type(id) && (type.root == kBytes || type.root == kBinary))
      return values_as_they_are(*STROM_TRY(cast_input(array, arrow::binary())));
    if (is_bytes_type(id) && (type.root == kString || type.root == kChar))
      return values_as_they_are(*STROM_TRY(cast_input(array, arrow::utf8())));
    if (id == arrow::Type::BOOL && type.root == kBoolean) return values_as_they_are(*array);
    if (arrow::is_numeric(id) || arrow::is_decimal(id)) return numbers(array, type);
    if (arrow::is_temporal(id)) return times(array, type);
    if (id == arrow::Type::STRUCT && type.root == kRow)
      return rows(static_cast<const arrow::StructArray&>(*array), type);
    if (is_sequence_type(id) && (type.root == kArray || type.root == kMap)) return sequences(array, type);
    return mismatch(*array, type);
  }

 private:
  // pandas types a column of nulls as it likes.
  static Result<InputValues> mismatch(const arrow::Array& array, const model::DataType& type) {
    if (array.null_count() == array.length()) return InputValues(static_cast<size_t>(array.length()));
    return make_error(ErrorCode::kCorruptRecord, "expected {}, found {}", type,
                      excerpt(array.type()->ToString(), 200));
  }

  Result<InputValues> through_text(const InputArray& array, const model::DataType& type,
                                   const text::CellRules& rules) {
    const InputArray cast = STROM_TRY(cast_input(array, arrow::large_utf8()));
    const auto& texts = static_cast<const arrow::LargeStringArray&>(*cast);
    InputValues values(static_cast<size_t>(texts.length()));
    for (int64_t row = 0; row < texts.length(); ++row) {
      if (texts.IsNull(row) || std::ranges::find(rules.nulls, texts.GetView(row)) != rules.nulls.end())
        continue;
      values[static_cast<size_t>(row)] =
          STROM_TRY(text::parse_cell(texts.GetView(row), type, rules, rounded_));
    }
    return values;
  }

  Result<InputValues> numbers(const InputArray& array, const model::DataType& type) {
    using enum model::TypeRoot;
    const auto target = columnar::arrow_type(type);
    const bool is_time = type.root == kDate || type.root == kTimestamp || type.root == kTimestampLtz;
    if (!arrow::is_numeric(target->id()) && type.root != kDecimal && type.root != kBoolean && !is_time)
      return mismatch(*array, type);
    if (array->type()->Equals(*target)) return values_as_they_are(*array);
    if (!arrow::is_numeric(array->type_id()) || !arrow::is_numeric(target->id()))
      return through_text(array, type, rules_.for_typed());
    const auto cast = cast_input(array, target);
    if (!cast.ok()) return in_context(cast.error(), "{} cannot hold the value exactly", type);
    InputValues values = values_as_they_are(**cast);
    for (size_t row = 0;
         row < values.size() && array->type_id() == arrow::Type::DOUBLE && type.root == kFloat; ++row) {
      const double wide = static_cast<const arrow::DoubleArray&>(*array).Value(static_cast<int64_t>(row));
      if (values[row].is_null() || std::isfinite(values[row].get<float>()) || !std::isfinite(wide)) continue;
      return make_error(ErrorCode::kCorruptRecord, "{} is out of range for {}", wide, type);
    }
    return values;
  }

  Result<InputValues> times(const InputArray& array, const model::DataType& type) {
    using enum model::TypeRoot;
    const arrow::Type::type id = array->type_id();
    if (arrow::is_time(id) != (type.root == kTime)) return mismatch(*array, type);
    if (type.root == kTime) {
      if (id == arrow::Type::TIME64 && !cast_input(array, arrow::time32(arrow::TimeUnit::MILLI)).ok())
        rounded_ = true;
      return values_as_they_are(*array);
    }
    const bool zoned = id == arrow::Type::TIMESTAMP &&
                       !static_cast<const arrow::TimestampType&>(*array->type()).timezone().empty();
    if ((type.root != kDate && type.root != kTimestamp && type.root != kTimestampLtz) ||
        (zoned && type.root != kTimestampLtz))
      return mismatch(*array, type);
    const auto in_millis = arrow::timestamp(arrow::TimeUnit::MILLI);
    if (type.root == kDate && id == arrow::Type::TIMESTAMP) return through_text(array, type, {});
    if (type.root == kDate) return values_as_they_are(*STROM_TRY(cast_input(array, arrow::date32())));
    const bool fine_enough =
        id == arrow::Type::TIMESTAMP &&
        static_cast<const arrow::TimestampType&>(*array->type()).unit() != arrow::TimeUnit::SECOND;
    return values_as_they_are(fine_enough ? *array : *STROM_TRY(cast_input(array, in_millis)));
  }

  Result<InputValues> rows(const arrow::StructArray& array, const model::DataType& type) {
    const arrow::ArrayVector children = STROM_TRY(from_arrow(array.Flatten()));
    InputValues values(static_cast<size_t>(array.length()));
    for (size_t row = 0; row < values.size(); ++row) {
      if (array.IsValid(static_cast<int64_t>(row)))
        values[row] = format::RowValue{InputValues(type.fields.size())};
    }
    const bool by_position = has_unnamed_fields(*array.type(), type);
    if (by_position && children.size() != type.fields.size()) {
      return make_error(ErrorCode::kCorruptRecord, "expected {} fields for {}, found {}", type.fields.size(),
                        type, children.size());
    }
    for (size_t child = 0; child < children.size(); ++child) {
      const std::string& name = by_position ? type.fields[child].name : array.type()->fields()[child]->name();
      const auto field = std::ranges::find(type.fields, name, &model::DataField::name);
      if (field == type.fields.end() || (!by_position && array.struct_type()->GetFieldIndex(name) < 0)) {
        return make_error(ErrorCode::kCorruptRecord, "the field '{}' is repeated or not part of {}",
                          excerpt(name), type);
      }
      auto converted = convert(children[child], field->type);
      if (!converted.ok()) return in_context(converted.error(), "{}", name);
      const auto position = static_cast<size_t>(field - type.fields.begin());
      for (size_t row = 0; row < values.size(); ++row) {
        if (!values[row].is_null())
          values[row].get<format::RowValue>().fields[position] = std::move((*converted)[row]);
      }
    }
    return values;
  }

  // A map is a list of structs of two fields, which is also how Polars writes one.
  Result<InputValues> sequences(const InputArray& array, const model::DataType& type) {
    InputValues values(static_cast<size_t>(array->length()));
    for (size_t row = 0; row < values.size(); ++row) {
      if (array->IsNull(static_cast<int64_t>(row))) continue;
      const auto scalar = STROM_TRY(from_arrow(array->GetScalar(static_cast<int64_t>(row))));
      const InputArray& items = static_cast<const arrow::BaseListScalar&>(*scalar).value;
      if (type.root == model::TypeRoot::kArray) {
        values[row] = format::ArrayValue{STROM_TRY(convert(items, type.element()))};
        continue;
      }
      if (items->type_id() != arrow::Type::STRUCT || items->num_fields() != 2) return mismatch(*array, type);
      const arrow::ArrayVector parts =
          STROM_TRY(from_arrow(static_cast<const arrow::StructArray&>(*items).Flatten()));
      InputValues keys = STROM_TRY(convert(parts[0], type.key()));
      values[row] = format::MapValue{std::move(keys), STROM_TRY(convert(parts[1], type.value()))};
    }
    return values;
  }

  const text::CellRules& rules_;
  bool& rounded_;
  const ConversionOverride& first_;
};

Result<model::DataType> nested_type_of(const arrow::DataType& type) {
  if (type.id() == arrow::Type::MAP) {
    const auto& map = static_cast<const arrow::MapType&>(type);
    model::DataType key = STROM_TRY(column_type_of(*map.key_type()));
    return model::DataType::map(key.not_null(), STROM_TRY(column_type_of(*map.item_type())));
  }
  if (is_sequence_type(type.id()))
    return model::DataType::array(STROM_TRY(column_type_of(*type.field(0)->type())));
  if (type.id() != arrow::Type::STRUCT) {
    return make_error(ErrorCode::kCorruptRecord,
                      "no column type holds {}; cast it in the program that wrote the file",
                      excerpt(type.ToString()));
  }
  std::vector<model::DataField> fields;
  for (const auto& field : type.fields())
    fields.push_back({field->name(), STROM_TRY(column_type_of(*field->type()))});
  return model::DataType::row(std::move(fields));
}

}  // namespace

Result<InputValues> arrow_values(const InputArray& array, const model::DataType& type,
                                 const text::CellRules& rules, bool& rounded,
                                 const ConversionOverride& first) {
  return InputConverter(rules, rounded, first).convert(array, type);
}

Status for_each_text(const InputArray& array, const std::function<void(std::string_view)>& visit) {
  const InputArray plain = STROM_TRY(plain_array(array));
  if (!is_text_type(plain->type_id())) return {};
  const InputArray cast = STROM_TRY(cast_input(plain, arrow::large_utf8()));
  const auto& texts = static_cast<const arrow::LargeStringArray&>(*cast);
  for (int64_t row = 0; row < texts.length(); ++row) {
    if (texts.IsValid(row)) visit(texts.GetView(row));
  }
  return {};
}

Result<model::DataType> column_type_of(const arrow::DataType& type) {
  using model::DataType;
  if (is_text_type(type.id()) || is_uuid_type(type) || type.id() == arrow::Type::NA)
    return DataType::string();
  if (is_bytes_type(type.id()))
    return type.byte_width() > 0 ? DataType::binary(type.byte_width()) : DataType::bytes();
  if (arrow::is_decimal(type.id())) {
    const auto& decimal = static_cast<const arrow::DecimalType&>(type);
    const int32_t scale = std::clamp(decimal.scale(), 0, format::kMaxDecimalPrecision);
    return DataType::decimal(std::clamp(decimal.precision() - std::min(decimal.scale(), 0),
                                        std::max(scale, 1), format::kMaxDecimalPrecision),
                             scale);
  }
  switch (type.id()) {
    case arrow::Type::BOOL:
      return DataType::boolean();
    case arrow::Type::INT8:
      return DataType::tiny_int();
    case arrow::Type::UINT8:
    case arrow::Type::INT16:
      return DataType::small_int();
    case arrow::Type::UINT16:
    case arrow::Type::INT32:
      return DataType::integer();
    case arrow::Type::UINT32:
    case arrow::Type::INT64:
      return DataType::big_int();
    case arrow::Type::UINT64:
      return DataType::decimal(20, 0);
    case arrow::Type::HALF_FLOAT:
    case arrow::Type::FLOAT:
      return DataType::float32();
    case arrow::Type::DOUBLE:
      return DataType::float64();
    case arrow::Type::DATE32:
    case arrow::Type::DATE64:
      return DataType::date();
    case arrow::Type::TIME32:
    case arrow::Type::TIME64:
      return DataType::time(3);
    case arrow::Type::TIMESTAMP: {
      const auto& timestamp = static_cast<const arrow::TimestampType&>(type);
      const int32_t precision = 3 * static_cast<int32_t>(timestamp.unit());
      return timestamp.timezone().empty() ? DataType::timestamp(precision)
                                          : DataType::timestamp_ltz(precision);
    }
    case arrow::Type::DICTIONARY:
      return column_type_of(*static_cast<const arrow::DictionaryType&>(type).value_type());
    case arrow::Type::RUN_END_ENCODED:
      return column_type_of(*static_cast<const arrow::RunEndEncodedType&>(type).value_type());
    case arrow::Type::EXTENSION:
      return column_type_of(*static_cast<const arrow::ExtensionType&>(type).storage_type());
    default:
      return nested_type_of(type);
  }
}

}  // namespace strom::sql
