#include "model/schema_mapping.h"

#include <algorithm>
#include <unordered_map>

#include "model/names.h"

namespace strom::model {
namespace {

// In bytes; 0 for other types.
int integer_width(TypeRoot root) {
  switch (root) {
    case TypeRoot::kTinyInt:
      return 1;
    case TypeRoot::kSmallInt:
      return 2;
    case TypeRoot::kInteger:
      return 4;
    case TypeRoot::kBigInt:
      return 8;
    default:
      return 0;
  }
}

bool same_nested_type(const DataType& a, const DataType& b) {
  return a.nullable == b.nullable && same_value_type(a, b);
}

}  // namespace

bool allows_layout_changes(const Properties& custom_properties) {
  const std::string* value = custom_properties.find(kLayoutChangesKey);
  return value != nullptr && equal_ignoring_case(*value, "true");
}

bool same_value_type(const DataType& a, const DataType& b) {
  const auto same_field = [](const DataField& x, const DataField& y) {
    return x.name == y.name && same_nested_type(x.type, y.type);
  };
  return a.root == b.root && a.length == b.length && a.precision == b.precision && a.scale == b.scale &&
         std::ranges::equal(a.children, b.children, same_nested_type) &&
         std::ranges::equal(a.fields, b.fields, same_field);
}

std::optional<int32_t> integer_digits(const DataType& type) {
  switch (type.root) {
    case TypeRoot::kTinyInt:
      return 3;
    case TypeRoot::kSmallInt:
      return 5;
    case TypeRoot::kInteger:
      return 10;
    case TypeRoot::kBigInt:
      return 19;
    case TypeRoot::kDecimal:
      return type.precision - type.scale;
    default:
      return std::nullopt;
  }
}

bool is_widening(const DataType& from, const DataType& to) {
  switch (from.root) {
    case TypeRoot::kFloat:
      return to.root == TypeRoot::kDouble;
    case TypeRoot::kDecimal:
      return to.root == TypeRoot::kDecimal && to.scale == from.scale && to.precision > from.precision;
    case TypeRoot::kChar:
      return to.root == TypeRoot::kString;
    case TypeRoot::kBinary:
      return to.root == TypeRoot::kBytes;
    default:
      return integer_width(from.root) > 0 && integer_width(to.root) > integer_width(from.root);
  }
}

Result<std::vector<ColumnSource>> map_columns(const DataType& from, const DataType& to) {
  std::unordered_map<int32_t, size_t> positions;
  for (size_t i = 0; i < from.fields.size(); ++i) positions.emplace(from.fields[i].id, i);
  std::vector<ColumnSource> sources;
  sources.reserve(to.fields.size());
  for (const DataField& field : to.fields) {
    ColumnSource& source = sources.emplace_back();
    const auto found = positions.find(field.id);
    if (found == positions.end()) continue;
    const DataType& stored = from.fields[found->second].type;
    source = {.index = found->second, .widened = is_widening(stored, field.type)};
    if (source.widened || same_value_type(stored, field.type)) continue;
    return make_error(ErrorCode::kInvalidColumnProjection,
                      "column '{}' is now {}, but the reader expects {}; reopen the table to use its current "
                      "schema",
                      field.name, stored, field.type);
  }
  return sources;
}

bool widens_columns(const Schema& before, const Schema& after) {
  const auto sources = map_columns(before.row_type(), after.row_type());
  return sources.ok() && std::ranges::any_of(*sources, &ColumnSource::widened);
}

bool changes_layout(const Schema& before, const Schema& after) {
  const auto same = [](const Column& a, const Column& b) {
    return a.id == b.id && same_nested_type(a.type, b.type);
  };
  return std::ranges::mismatch(before.columns(), after.columns(), same).in1 != before.columns().end();
}

}  // namespace strom::model
