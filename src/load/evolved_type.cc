#include "load/evolved_type.h"

#include <algorithm>

#include "load/common_type.h"
#include "model/column_fit.h"
#include "model/number_types.h"
#include "model/schema_mapping.h"
#include "text/cell_text.h"
#include "text/value_text.h"

namespace strom::load {

using model::DataType;
using model::TypeRoot;

namespace {

DataType evolved_number(const DataType& column, const DataType& field) {
  if (model::fit_of(field, column) == model::Fit::kWidens) return field;
  if (const auto rescaled = model::rescaled_type(field, column)) return *rescaled;
  if (column.root == TypeRoot::kDecimal)
    return model::is_integer(field.root) ? common_type(column, field) : column;
  const bool has_fraction = field.root == TypeRoot::kFloat || field.root == TypeRoot::kDouble;
  return model::is_integer(column.root) && has_fraction ? DataType::float64() : column;
}

}  // namespace

std::optional<std::string> part_path(const DataType& whole, const DataType& part) {
  if (&whole == &part) return "";
  const bool is_row = whole.root == TypeRoot::kRow;
  for (size_t i = 0; i < (is_row ? whole.fields.size() : whole.children.size()); ++i) {
    if (const auto rest = part_path(is_row ? whole.fields[i].type : whole.children[i], part))
      return fmt::format("/{}{}", i, *rest);
  }
  return std::nullopt;
}

DataType evolved_type(const DataType& column, const DataType& field, const std::set<std::string>& zeros,
                      const std::string& path) {
  if (model::is_number(column.root)) {
    if (model::is_number(field.root)) return evolved_number(column, field).with_nullable(column.nullable);
    return zeros.contains(path) && field.root == TypeRoot::kString ? field.with_nullable(column.nullable)
                                                                   : column;
  }
  DataType evolved = column;
  if (column.root != field.root) return evolved;
  for (size_t i = 0; i < evolved.children.size(); ++i)
    evolved.children[i] =
        evolved_type(column.children[i], field.children[i], zeros, fmt::format("{}/{}", path, i));
  for (const model::DataField& given : field.fields) {
    const auto found = std::ranges::find(evolved.fields, given.name, &model::DataField::name);
    if (found == evolved.fields.end()) {
      evolved.fields.push_back(given);
    } else {
      found->type = evolved_type(found->type, given.type, zeros,
                                 fmt::format("{}/{}", path, found - evolved.fields.begin()));
    }
  }
  return evolved;
}

Result<format::Value> evolved_value(format::Value value, const DataType& from, const DataType& to) {
  if (value.is_null() || model::same_value_type(from, to)) return value;
  const auto evolve_all = [&](std::vector<format::Value>& values, size_t child) -> Status {
    for (format::Value& one : values)
      one = STROM_TRY(evolved_value(std::move(one), from.children[child], to.children[child]));
    return {};
  };
  if (from.root == TypeRoot::kArray) {
    STROM_TRY(evolve_all(value.get<format::ArrayValue>().elements, 0));
  } else if (from.root == TypeRoot::kMap) {
    STROM_TRY(evolve_all(value.get<format::MapValue>().keys, 0));
    STROM_TRY(evolve_all(value.get<format::MapValue>().values, 1));
  } else if (from.root == TypeRoot::kRow) {
    std::vector<format::Value>& fields = value.get<format::RowValue>().fields;
    for (size_t i = 0; i < fields.size(); ++i)
      fields[i] = STROM_TRY(evolved_value(std::move(fields[i]), from.fields[i].type, to.fields[i].type));
    fields.resize(to.fields.size());
  } else {
    const std::string before = text::value_text(value, from);
    Result<format::Value> after = text::parse_value(before, to);
    if (after.ok() && text::plain_digits(text::value_text(*after, to)) == text::plain_digits(before))
      return after;
    return make_error(ErrorCode::kCorruptRecord, "{} cannot hold the stored value {} exactly", to, before);
  }
  return value;
}

}  // namespace strom::load
