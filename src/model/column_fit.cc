#include "model/column_fit.h"

#include <algorithm>
#include <set>

#include "base/display_text.h"
#include "base/strings.h"
#include "model/number_types.h"
#include "model/schema_mapping.h"

namespace strom::model {

namespace {

constexpr int32_t kMaxRescaledPrecision = 38;

bool is_text_column(const DataType& type) {
  return type.root == TypeRoot::kString || type.root == TypeRoot::kChar;
}
bool is_bytes_column(const DataType& type) {
  return type.root == TypeRoot::kBytes || type.root == TypeRoot::kBinary;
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
  if ((is_text_column(field) && is_text_column(column)) ||
      (is_bytes_column(field) && is_bytes_column(column)))
    return Fit::kSame;
  if (is_widening(column, field)) return Fit::kWidens;
  if (field.root == column.root) {
    // The precision of a time is checked for each value.
    if (field.root != TypeRoot::kDecimal ||
        (field.precision == column.precision && field.scale == column.scale))
      return Fit::kSame;
    return field.scale <= column.scale ? Fit::kConverts : Fit::kNone;
  }
  const bool to_wide_number = column.root == TypeRoot::kDecimal || column.root == TypeRoot::kDouble;
  const bool converts = is_widening(field, column) || (is_text_column(column) && !is_bytes_column(field)) ||
                        (is_number(field.root) && field.root != TypeRoot::kDecimal && to_wide_number);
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
  if (field.root != TypeRoot::kDecimal || (!is_decimal && !is_integer(column.root))) return std::nullopt;
  const int32_t scale = std::max<int32_t>(field.scale, is_decimal ? column.scale : 0);
  const int32_t old_digits = is_decimal                         ? column.precision - column.scale
                             : column.root == TypeRoot::kBigInt ? 19
                                                                : 10;
  const int32_t digits = std::max<int32_t>(field.precision - field.scale, old_digits);
  return DataType::decimal(std::min<int32_t>(digits + scale, kMaxRescaledPrecision), scale);
}

Status check_new_columns(const Schema& schema, const std::vector<std::string>& names) {
  if (schema.columns().size() + names.size() > kMaxEvolvedColumns)
    return make_error(ErrorCode::kCorruptRecord, "the table would have more than {} columns",
                      kMaxEvolvedColumns);
  std::set<std::string> taken{"__offset",     "__timestamp", "__bucket",
                              "_change_type", "_log_offset", "_commit_timestamp"};
  for (const Column& column : schema.columns()) taken.insert(to_lower(column.name));
  for (const std::string& name : names) {
    if (name.find_first_not_of(' ') == std::string::npos || printable(name) != name)
      return make_error(ErrorCode::kCorruptRecord, "the field name '{}' is blank or has control characters",
                        excerpt(name));
    // SQL could not tell such columns apart.
    if (!taken.insert(to_lower(name)).second)
      return make_error(ErrorCode::kCorruptRecord,
                        "the field name '{}' is reserved, or equals another one if case is ignored", name);
  }
  return {};
}

std::string successor_of(const std::string& column) { return column + "__rescaled"; }

std::string replaced_name(const Schema& schema, const std::string& column) {
  std::string aside = column + "__old";
  for (int number = 2; schema.find(aside) != nullptr; ++number)
    aside = fmt::format("{}__old{}", column, number);
  return aside;
}

bool is_replaced_name(std::string_view name) {
  return name.substr(0, name.find_last_not_of("0123456789") + 1).ends_with("__old");
}

}  // namespace strom::model
