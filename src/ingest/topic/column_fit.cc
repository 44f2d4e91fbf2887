#include "ingest/topic/column_fit.h"

#include <algorithm>
#include <set>

#include "auth/crypto.h"
#include "base/display_text.h"
#include "base/strings.h"
#include "ingest/topic/scalar.h"
#include "model/number_types.h"
#include "model/schema_mapping.h"
#include "text/json_value.h"
#include "text/value_text.h"

namespace strom::ingest::topic {

using format::Value;
using model::DataType;
using model::TypeRoot;

namespace {

bool holds_text(const DataType& type) {
  return type.root == TypeRoot::kString || type.root == TypeRoot::kChar;
}
bool holds_bytes(const DataType& type) {
  return type.root == TypeRoot::kBytes || type.root == TypeRoot::kBinary;
}

Status convert_each(std::vector<Value>& values, const DataType& from, const DataType& to) {
  for (Value& value : values) value = STROM_TRY(convert_to(std::move(value), from, to));
  return {};
}

}  // namespace

Fit fit_of(const DataType& field, const DataType& column) {
  if (&field == &column) return Fit::kSame;
  if (field.is_nested() && field.root == column.root) {
    Fit worst = Fit::kSame;
    for (size_t i = 0; i < field.children.size(); ++i)
      worst = std::max(worst, fit_of(field.children[i], column.children[i]));
    return worst == Fit::kWidens ? Fit::kNone : worst;
  }
  if ((holds_text(field) && holds_text(column)) || (holds_bytes(field) && holds_bytes(column)))
    return Fit::kSame;
  if (model::is_widening(column, field)) return Fit::kWidens;
  if (field.root == column.root) {
    // The precision of a time is checked for each value.
    if (field.root != TypeRoot::kDecimal ||
        (field.precision == column.precision && field.scale == column.scale))
      return Fit::kSame;
    return field.scale <= column.scale ? Fit::kConverts : Fit::kNone;
  }
  const bool to_wide_number = column.root == TypeRoot::kDecimal || column.root == TypeRoot::kDouble;
  const bool converts = model::is_widening(field, column) || (holds_text(column) && !holds_bytes(field)) ||
                        (model::is_number(field.root) && field.root != TypeRoot::kDecimal && to_wide_number);
  return converts ? Fit::kConverts : Fit::kNone;
}

std::optional<DataType> rescaled_type(const DataType& field, const DataType& column) {
  if (field.root == TypeRoot::kArray && column.root == field.root) {
    const auto element = rescaled_type(field.element(), column.element());
    return element ? std::optional(DataType::array(*element)) : std::nullopt;
  }
  const bool is_decimal = column.root == TypeRoot::kDecimal;
  // A decimal with over 38 digits or a variable scale arrives as a string.
  if (is_decimal && field.root == TypeRoot::kString) return DataType::string();
  if (field.root != TypeRoot::kDecimal || (!is_decimal && !model::is_integer(column.root)))
    return std::nullopt;
  const int32_t scale = std::max<int32_t>(field.scale, is_decimal ? column.scale : 0);
  const int32_t old_digits = is_decimal                         ? column.precision - column.scale
                             : column.root == TypeRoot::kBigInt ? 19
                                                                : 10;
  const int32_t digits = std::max<int32_t>(field.precision - field.scale, old_digits);
  return DataType::decimal(std::min<int32_t>(digits + scale, format::kMaxDecimalPrecision), scale);
}

Result<Value> convert_to(Value value, const DataType& from, const DataType& to) {
  if (value.is_null() || fit_of(from, to) == Fit::kSame) return value;
  if (value.is<float>() && to.root == TypeRoot::kDouble) return Value(double{value.get<float>()});
  if (from.root == TypeRoot::kArray && to.root == from.root) {
    STROM_TRY(convert_each(value.get<format::ArrayValue>().elements, from.element(), to.element()));
    return value;
  }
  if (from.root == TypeRoot::kMap && to.root == from.root) {
    STROM_TRY(convert_each(value.get<format::MapValue>().keys, from.key(), to.key()));
    STROM_TRY(convert_each(value.get<format::MapValue>().values, from.value(), to.value()));
    return value;
  }
  const std::string text = text::value_text(value, from);
  Value converted = STROM_TRY(parse_exact(text, to));
  // The keys "7" and "007" must not become one.
  if (holds_text(from) && text::value_text(converted, to) != text)
    return make_error(kBadRecord, "expected {} in its canonical form, found '{}'", to, excerpt(text));
  return converted;
}

Status check_new_columns(const Columns& columns, const std::vector<std::string>& names) {
  if (columns.size() + names.size() > kMaxColumns)
    return make_error(kBadRecord, "the table would have more than {} columns", kMaxColumns);
  std::set<std::string> taken{"__offset",     "__timestamp", "__bucket",
                              "_change_type", "_log_offset", "_commit_timestamp"};
  for (const model::Column& column : columns.schema().columns()) taken.insert(to_lower(column.name));
  for (const std::string& name : names) {
    if (name.find_first_not_of(' ') == std::string::npos || printable(name) != name)
      return make_error(kBadRecord, "the field name '{}' is blank or has control characters", excerpt(name));
    // SQL could not tell such columns apart.
    if (!taken.insert(to_lower(name)).second)
      return make_error(kBadRecord,
                        "the field name '{}' is reserved, or equals another one if case is ignored", name);
  }
  return {};
}

std::vector<Value> placeholder_values(const std::string& placeholder) {
  const Buffer bytes(placeholder.begin(), placeholder.end());
  std::vector<Value> values{placeholder, bytes, auth::to_base64(placeholder),
                            format::ArrayValue{{Value(bytes)}}};
  // Without a schema, a collection arrives as JSON text.
  const auto add = [&](Value collection, const DataType& type) {
    values.emplace_back(text::json_text(collection, type));
    values.push_back(std::move(collection));
  };
  const DataType strings = DataType::array(DataType::string());
  add(format::ArrayValue{{Value(placeholder)}}, strings);
  add(format::MapValue{{Value(placeholder)}, {Value(placeholder)}},
      DataType::map(DataType::string(), DataType::string()));
  // An array of UUIDs has the placeholder's name-based UUID, and an array of integers has its bytes.
  if (placeholder == kDefaultPlaceholder)
    add(format::ArrayValue{{Value("b68a35a7-17ad-35b3-af2a-ae46edb4545a")}}, strings);
  format::ArrayValue integers;
  format::ArrayValue longs;
  for (const uint8_t byte : bytes) {
    const int32_t number = byte < 0x80 ? byte : byte - 0x100;
    integers.elements.emplace_back(number);
    longs.elements.emplace_back(int64_t{number});
  }
  add(std::move(integers), DataType::array(DataType::integer()));
  values.emplace_back(std::move(longs));
  return values;
}

}  // namespace strom::ingest::topic
