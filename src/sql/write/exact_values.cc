#include "sql/write/exact_values.h"

#include <algorithm>
#include <cmath>

#include <arrow/array.h>
#include <arrow/compute/cast.h>

#include "base/display_text.h"
#include "base/strings.h"
#include "columnar/arrow_status.h"
#include "model/number_types.h"
#include "sql/query_errors.h"
#include "sql/write/arrow_values.h"
#include "sql/write/assigned_values.h"
#include "text/storable.h"
#include "text/value_text.h"

namespace strom::sql {

namespace {

using model::DataType;
using model::TypeRoot;
using ArrayPointer = std::shared_ptr<arrow::Array>;
using Overridden = std::optional<std::vector<format::Value>>;

// As DuckDB reads a BLOB: \xAB is one byte, and any other character stands for itself.
Result<format::Value> blob_of(std::string_view text, const DataType& type) {
  Buffer bytes;
  for (size_t escape = text.find('\\'); escape != std::string_view::npos; escape = text.find('\\')) {
    append(bytes, as_bytes(text.substr(0, escape)));
    const std::string_view code = text.substr(escape, 4);
    const auto byte = text::parse_value(code.substr(std::min<size_t>(2, code.size())), DataType::bytes());
    if (code.size() < 4 || code[1] != 'x' || !byte.ok())
      return text::unexpected_cell(text, type, "write a backslash as \\x5C");
    append(bytes, byte->get<Buffer>());
    text.remove_prefix(escape + code.size());
  }
  append(bytes, as_bytes(text));
  return format::Value(std::move(bytes));
}

// A fraction takes the nearest binary value, but an integer must stay what it is.
Status check_whole_number(std::string_view text, const format::Value& value, const DataType& type) {
  const std::optional<std::string> digits = text::plain_digits(text);
  if (!digits || text.find_first_of(".eE") != std::string_view::npos) return {};
  const double stored = type.root == TypeRoot::kFloat ? value.get<float>() : value.get<double>();
  if (fmt::format("{:.0f}", stored) == *digits) return {};
  return make_error(kQueryInvalid, "{} cannot hold {} exactly", type, excerpt(text));
}

Result<format::Value> value_of_text(std::string_view text, const DataType& type, bool& rounded) {
  if (type.root == TypeRoot::kBytes || type.root == TypeRoot::kBinary) return blob_of(text, type);
  format::Value value = STROM_TRY(text::parse_cell(text, type, {.typed = true}, rounded));
  if (value.is_null()) return text::unexpected_cell(text, type);
  if (type.root == TypeRoot::kFloat || type.root == TypeRoot::kDouble)
    STROM_TRY(check_whole_number(text, value, type));
  return value;
}

// Arrow prints a small decimal as 1.0E-7, where SQL prints all digits of its scale.
std::string without_exponent(std::string_view number, int32_t scale) {
  std::optional<std::string> digits = text::plain_digits(number);
  if (!digits) return std::string(number);
  if (scale <= 0) return *digits;
  if (!digits->contains('.')) *digits += '.';
  digits->resize(digits->find('.') + 1 + static_cast<size_t>(scale), '0');
  return *digits;
}

Result<Overridden> values_of_text(const arrow::Array& array, const DataType& type, bool& rounded) {
  const ArrayPointer cast = STROM_TRY(columnar::from_arrow(arrow::compute::Cast(array, arrow::large_utf8())));
  const auto& texts = static_cast<const arrow::LargeStringArray&>(*cast);
  std::vector<format::Value> values(static_cast<size_t>(texts.length()));
  for (int64_t row = 0; row < texts.length(); ++row) {
    if (texts.IsNull(row)) continue;
    std::string_view cell = texts.GetView(row);
    std::string plain;
    if (arrow::is_decimal(array.type_id()) && cell.contains('E') &&
        (type.root == TypeRoot::kString || type.root == TypeRoot::kChar)) {
      plain = without_exponent(cell, static_cast<const arrow::DecimalType&>(*array.type()).scale());
      cell = plain;
    }
    values[static_cast<size_t>(row)] = STROM_TRY(value_of_text(cell, type, rounded));
  }
  return Overridden(std::move(values));
}

// What a conversion has given up, and whether it may.
struct Loss {
  bool allowed = false;
  bool allowed_for_floats = false;
  bool rounded = false;          // A number has lost digits.
  bool inexact_text = false;     // A time that was given as text has lost digits.
  std::string* zeros = nullptr;  // See exact_values().
};

// A DOUBLE fits a FLOAT if they are equal or have the same shortest text, as 0.1 does.
Status check_narrowing(const arrow::DoubleArray& array, Loss& loss) {
  for (int64_t row = 0; row < array.length(); ++row) {
    const double wide = array.Value(row);
    if (array.IsNull(row) || !std::isfinite(wide)) continue;
    const float narrow = std::abs(wide) <= std::numeric_limits<float>::max() ? static_cast<float>(wide) : 0;
    if (narrow == wide || (loss.rounded && narrow != 0)) continue;
    if (fmt::format("{}", narrow) == fmt::format("{}", wide)) continue;
    if (!loss.allowed_for_floats || narrow == 0)
      return make_error(kQueryInvalid, "FLOAT cannot hold the DOUBLE {} exactly", wide);
    loss.rounded = true;
  }
  return {};
}

Result<Overridden> rounded_decimals(const arrow::Array& array, const DataType& type, Loss& loss) {
  const ArrayPointer cast = STROM_TRY(columnar::from_arrow(arrow::compute::Cast(array, arrow::large_utf8())));
  const auto& texts = static_cast<const arrow::LargeStringArray&>(*cast);
  std::vector<format::Value> values(static_cast<size_t>(texts.length()));
  for (int64_t row = 0; row < texts.length(); ++row) {
    if (texts.IsNull(row)) continue;
    const std::string digits = text::plain_digits(texts.GetView(row)).value_or(texts.GetString(row));
    const std::string kept = round_digits(digits, type.scale);
    loss.rounded = loss.rounded || kept != digits;
    values[static_cast<size_t>(row)] = STROM_TRY(value_of_text(kept, type, loss.inexact_text));
  }
  return Overridden(std::move(values));
}

Overridden interval_values(const arrow::Array& array) {
  std::vector<format::Value> values(static_cast<size_t>(array.length()));
  for (int64_t row = 0; row < array.length(); ++row) {
    if (array.IsValid(row)) values[static_cast<size_t>(row)] = interval_text(array, row);
  }
  return values;
}

// In UTC, the local time of an instant has the same number.
Result<Overridden> local_times(const arrow::Array& array, const DataType& type, bool utc) {
  if (!utc)
    return make_error(kQueryInvalid, "expected a TIMESTAMP; cast it, since the time zone setting is not UTC");
  const auto unit = static_cast<const arrow::TimestampType&>(*array.type()).unit();
  bool ignored = false;
  const ArrayPointer local = STROM_TRY(columnar::from_arrow(array.View(arrow::timestamp(unit))));
  return Overridden(STROM_TRY(arrow_values(local, type, {}, ignored)));
}

// DuckDB has infinite dates and timestamps, which are the extreme integers, and the time 24:00:00.
Status check_finite(const arrow::Array& array) {
  const bool narrow = array.type()->byte_width() == sizeof(int32_t);
  int64_t limit = narrow ? INT32_MAX : INT64_MAX;
  if (arrow::is_time(array.type_id())) {
    limit = 86'400;
    const auto unit = static_cast<int>(static_cast<const arrow::TimeType&>(*array.type()).unit());
    for (int step = 0; step < unit; ++step) limit *= 1000;
  }
  for (int64_t row = 0; row < array.length(); ++row) {
    const int64_t value =
        narrow ? array.data()->GetValues<int32_t>(1)[row] : array.data()->GetValues<int64_t>(1)[row];
    if (array.IsNull(row) || (value < limit && value > -limit)) continue;
    return make_error(kQueryInvalid, "infinite dates and timestamps, and the time 24:00, cannot be stored");
  }
  return {};
}

Result<Overridden> convert_exactly(const arrow::Array& array, const DataType& type, bool utc, Loss& loss) {
  using enum TypeRoot;
  const arrow::Type::type id = array.type_id();
  if (array.null_count() == array.length()) return Overridden(std::in_place, array.length());
  const bool zoned = id == arrow::Type::TIMESTAMP &&
                     !static_cast<const arrow::TimestampType&>(*array.type()).timezone().empty();
  const bool is_text = arrow::is_string(id) || id == arrow::Type::STRING_VIEW;
  if (!utc && (type.root == kTimestampLtz ? !zoned : is_text && holds_instants(type)))
    return make_error(kQueryInvalid, "expected a TIMESTAMPTZ, since the time zone setting is not UTC");
  if (arrow::is_date(id) || arrow::is_time(id) || id == arrow::Type::TIMESTAMP)
    STROM_TRY(check_finite(array));
  if (id == arrow::Type::DOUBLE && type.root == kFloat)
    STROM_TRY(check_narrowing(static_cast<const arrow::DoubleArray&>(array), loss));
  if (zoned && type.root == kTimestamp) return local_times(array, type, utc);
  if (is_interval_type(*array.type()) && type.root == kString) return interval_values(array);
  const bool has_more_digits =
      arrow::is_floating(id) ||
      (arrow::is_decimal(id) && static_cast<const arrow::DecimalType&>(*array.type()).scale() > type.scale);
  if (loss.allowed && has_more_digits && type.root == kDecimal) return rounded_decimals(array, type, loss);
  if ((arrow::is_numeric(id) || arrow::is_decimal(id)) &&
      (type.root == kDate || type.root == kTimestamp || type.root == kTimestampLtz))
    return make_error(kQueryInvalid, "expected {}, found a number", type);
  const bool to_text = type.root == kString || type.root == kChar;
  const bool printable_exactly =
      arrow::is_integer(id) || arrow::is_decimal(id) || id == arrow::Type::BOOL || id == arrow::Type::DATE32;
  if (is_text || (to_text && printable_exactly) ||
      (arrow::is_decimal(id) && (type.root == kFloat || type.root == kDouble)))
    return values_of_text(array, type, loss.inexact_text);
  return Overridden();
}

Status check_length(const format::Value& value, const DataType& type) {
  if (type.root != TypeRoot::kChar) return {};
  const auto& text = value.get<std::string>();
  if (std::cmp_less_equal(count_characters(text), type.length)) return {};
  return make_error(kQueryInvalid, "'{}' is too long for {}", excerpt(text), type);
}

Status note_lost_zeros(const ArrayPointer& array, const DataType& type, std::string& first) {
  if (!first.empty() || (!model::is_number(type.root) && !type.is_nested())) return {};
  return for_each_text(array, [&](std::string_view cell) {
    text::for_each_lost_zero(cell, type, [&](std::string_view number, const DataType&) {
      if (first.empty()) first = number;
    });
  });
}

Result<std::vector<format::Value>> checked_values(const ArrayPointer& array, const DataType& type, bool utc,
                                                  Loss& loss) {
  bool rounded = false;
  auto values = STROM_TRY(arrow_values(
      array, type, {}, rounded, [&](const ArrayPointer& plain, const DataType& as) -> Result<Overridden> {
        if (loss.zeros != nullptr) STROM_TRY(note_lost_zeros(plain, as, *loss.zeros));
        return convert_exactly(*plain, as, utc, loss);
      }));
  for (const format::Value& value : values) {
    if (value.is_null()) continue;
    STROM_TRY(text::check_storable(value, type, rounded));
    STROM_TRY(check_length(value, type));
  }
  loss.rounded = loss.rounded || rounded;
  if (!loss.inexact_text && (loss.allowed || !rounded)) return values;
  return make_error(kQueryInvalid,
                    "a time has more fractional digits than {} stores; drop them, as with "
                    "date_trunc('millisecond', …)",
                    type);
}

}  // namespace

bool holds_instants(const model::DataType& type) {
  return type.root == model::TypeRoot::kTimestampLtz || std::ranges::any_of(type.children, holds_instants) ||
         std::ranges::any_of(type.fields, holds_instants, &model::DataField::type);
}

Result<std::vector<format::Value>> exact_values(const ArrayPointer& array, const DataType& type, bool utc,
                                                Rounding* rounding, std::string* lost_zeros) {
  // The precision of a time is checked after it was parsed, where it is no longer known to be a text.
  const bool is_text = arrow::is_string(array->type_id()) || array->type_id() == arrow::Type::STRING_VIEW;
  Loss loss{.allowed = rounding != nullptr && !rounding->only_floats && !is_text,
            .allowed_for_floats = rounding != nullptr,
            .zeros = lost_zeros};
  auto values = checked_values(array, type, utc, loss);
  if (loss.rounded && rounding != nullptr) rounding->happened = true;
  if (values.ok()) return values;
  // The shared converters recommend options of the commands that load files.
  std::string message = values.error().message;
  const size_t advice = message.rfind("; ");
  if (advice != std::string::npos && message.find(" --", advice) != std::string::npos) message.resize(advice);
  if (message.contains(" exactly") && !message.contains("; ")) message += "; round or cast the value";
  return Error{kQueryInvalid, std::move(message)};
}

}  // namespace strom::sql
