#include "load/common_type.h"

#include <algorithm>
#include <limits>

#include "format/row/value.h"
#include "model/schema_mapping.h"

namespace strom::load {

using model::DataType;
using model::TypeRoot;

namespace {

bool widens_to_double(const DataType& type) {
  if (type.root == TypeRoot::kDecimal) return type.precision <= std::numeric_limits<double>::digits10;
  return type.root == TypeRoot::kFloat || type.root == TypeRoot::kDouble || integer_digits(type).has_value();
}

DataType common_exact_number(const DataType& a, const DataType& b) {
  const DataType& larger = integer_digits(a) < integer_digits(b) ? b : a;
  if (a.root != TypeRoot::kDecimal && b.root != TypeRoot::kDecimal) return larger;
  const int32_t scale = std::max(a.scale, b.scale);
  return DataType::decimal(std::min(*integer_digits(larger) + scale, format::kMaxDecimalPrecision), scale);
}

DataType common_nested_type(DataType united, const DataType& other) {
  for (size_t i = 0; i < united.children.size(); ++i) {
    DataType& child = united.children[i];
    child = common_type(child, other.children[i]).with_nullable(child.nullable);
  }
  for (const model::DataField& field : other.fields) {
    const auto found = std::ranges::find(united.fields, field.name, &model::DataField::name);
    if (found == united.fields.end()) {
      united.fields.push_back(field);
    } else {
      found->type = common_type(found->type, field.type);
    }
  }
  return united;
}

}  // namespace

DataType without_unknown(DataType type) {
  if (type == unknown_type()) return DataType::string();
  for (DataType& child : type.children) child = without_unknown(child);
  for (model::DataField& field : type.fields) field.type = without_unknown(field.type);
  return type;
}

DataType common_type(const DataType& a, const DataType& b) {
  const auto both_among = [&](TypeRoot one, TypeRoot other) {
    return (a.root == one || a.root == other) && (b.root == one || b.root == other);
  };
  if (a == b || b == unknown_type()) return a;
  if (a == unknown_type()) return b;
  if (a.root == b.root && a.is_nested()) return common_nested_type(a, b);
  if (integer_digits(a) && integer_digits(b)) return common_exact_number(a, b);
  if (widens_to_double(a) && widens_to_double(b)) return DataType::float64();
  if (both_among(TypeRoot::kBinary, TypeRoot::kBytes)) return DataType::bytes();
  const int32_t precision = std::max(a.precision, b.precision);
  if (both_among(TypeRoot::kDate, TypeRoot::kTimestamp)) return DataType::timestamp(precision);
  if (a.root == b.root && a.root == TypeRoot::kTimestampLtz) return DataType::timestamp_ltz(precision);
  return DataType::string();
}

}  // namespace strom::load
