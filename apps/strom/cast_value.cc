#include "cast_value.h"

#include <algorithm>
#include <limits>
#include <optional>

namespace strom::app {

using format::Value;
using model::DataType;
using model::TypeRoot;

namespace {

enum class Kind { kWhole, kFloating, kText, kBytes, kOther };

Kind kind_of(TypeRoot root) {
  switch (root) {
    case TypeRoot::kTinyInt:
    case TypeRoot::kSmallInt:
    case TypeRoot::kInteger:
    case TypeRoot::kBigInt:
      return Kind::kWhole;
    case TypeRoot::kFloat:
    case TypeRoot::kDouble:
      return Kind::kFloating;
    case TypeRoot::kChar:
    case TypeRoot::kString:
      return Kind::kText;
    case TypeRoot::kBinary:
    case TypeRoot::kBytes:
      return Kind::kBytes;
    default:
      return Kind::kOther;
  }
}

std::optional<int64_t> whole(const Value& value) {
  if (const auto* number = value.get_if<int8_t>()) return *number;
  if (const auto* number = value.get_if<int16_t>()) return *number;
  if (const auto* number = value.get_if<int32_t>()) return *number;
  if (const auto* number = value.get_if<int64_t>()) return *number;
  return std::nullopt;
}

template <class T>
Result<Value> narrowed(int64_t number, const DataType& to) {
  if (number < std::numeric_limits<T>::min() || number > std::numeric_limits<T>::max()) {
    return make_error(ErrorCode::kCorruptRecord, "{} is out of range for {}", number, to);
  }
  return Value(static_cast<T>(number));
}

Result<Value> cast_whole(int64_t number, const DataType& to) {
  switch (to.root) {
    case TypeRoot::kTinyInt:
      return narrowed<int8_t>(number, to);
    case TypeRoot::kSmallInt:
      return narrowed<int16_t>(number, to);
    case TypeRoot::kInteger:
      return narrowed<int32_t>(number, to);
    default:
      return Value(number);
  }
}

}  // namespace

bool can_cast(const DataType& from, const DataType& to) {
  const Kind kind = kind_of(from.root);
  if (kind != Kind::kOther) return kind == kind_of(to.root);
  if (from.root != to.root || from.children.size() != to.children.size() ||
      from.fields.size() != to.fields.size()) {
    return false;
  }
  // What is inside is taken as it is.
  const auto same = [](const DataType& a, const DataType& b) { return a.root == b.root && can_cast(a, b); };
  return std::ranges::equal(from.children, to.children, same) &&
         std::ranges::equal(from.fields, to.fields, same, &model::DataField::type, &model::DataField::type);
}

Result<Value> cast_value(Value value, const DataType& to) {
  if (value.is_null()) return value;
  const Kind kind = kind_of(to.root);
  if (kind == Kind::kWhole) return cast_whole(*whole(value), to);
  if (kind == Kind::kFloating) {
    const double number = value.is<float>() ? double{value.get<float>()} : value.get<double>();
    return to.root == TypeRoot::kFloat ? Value(static_cast<float>(number)) : Value(number);
  }
  if (to.root == TypeRoot::kDecimal) {
    return Value(STROM_TRY(
        format::parse_decimal(format::to_text(value.get<format::Decimal>()), to.precision, to.scale)));
  }
  return value;
}

}  // namespace strom::app
