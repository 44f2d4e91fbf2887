#include "printed_values.h"

#include <limits>

#include <arrow/array.h>
#include <arrow/scalar.h>

#include "columnar/batch.h"
#include "text/time_text.h"

namespace strom::app {

namespace {

constexpr int kUint64Digits = 20;

// 13:45:07, with 3, 6 or 9 digits of a fraction if there is one.
std::string clock_text(uint64_t nanos) {
  const uint64_t seconds = nanos / 1'000'000'000;
  std::string text = fmt::format("{:02}:{:02}:{:02}.{:09}", seconds / 3600, seconds / 60 % 60, seconds % 60,
                                 nanos % 1'000'000'000);
  for (int group = 0; group < 3 && text.ends_with("000"); ++group) text.resize(text.size() - 3);
  if (text.ends_with('.')) text.pop_back();
  return text;
}

std::string interval_text(const arrow::MonthDayNanoIntervalType::MonthDayNanos& interval) {
  std::string text;
  const auto add = [&](int32_t count, std::string_view unit) {
    if (count != 0) text += fmt::format("{} {}{} ", count, unit, count == 1 || count == -1 ? "" : "s");
  };
  add(interval.months, "month");
  add(interval.days, "day");
  if (interval.nanoseconds == 0 && !text.empty()) return text.substr(0, text.size() - 1);
  const auto nanos = static_cast<uint64_t>(interval.nanoseconds);
  return text + (interval.nanoseconds < 0 ? "-" + clock_text(0 - nanos) : clock_text(nanos));
}

// DuckDB stores infinite dates and timestamps as the largest number and its negation.
template <class T>
const char* infinity_text(T number) {
  if (number == std::numeric_limits<T>::max()) return "infinity";
  return number == -std::numeric_limits<T>::max() ? "-infinity" : nullptr;
}

std::vector<format::Value> printed_range(const arrow::Array& array, int64_t first, int64_t count) {
  std::vector<format::Value> values;
  values.reserve(static_cast<size_t>(count));
  for (int64_t row = first; row < first + count; ++row) values.push_back(printed_value(array, row));
  return values;
}

template <class List>
format::Value printed_list(const arrow::Array& array, int64_t row) {
  const auto& list = static_cast<const List&>(array);
  return format::ArrayValue{printed_range(*list.values(), list.value_offset(row), list.value_length(row))};
}

model::DataType printed_row_type(const arrow::DataType& type, Timestamps timestamps) {
  std::vector<model::DataField> fields;
  for (const auto& field : type.fields()) {
    const std::string name = field->name().empty() ? std::to_string(fields.size() + 1) : field->name();
    fields.push_back({name, printed_type(*field->type(), timestamps)});
  }
  return model::DataType::row(std::move(fields));
}

format::Value printed_nested(const arrow::Array& array, int64_t row) {
  switch (array.type_id()) {
    case arrow::Type::LIST:
      return printed_list<arrow::ListArray>(array, row);
    case arrow::Type::FIXED_SIZE_LIST:
      return printed_list<arrow::FixedSizeListArray>(array, row);
    case arrow::Type::MAP: {
      const auto& map = static_cast<const arrow::MapArray&>(array);
      return format::MapValue{printed_range(*map.keys(), map.value_offset(row), map.value_length(row)),
                              printed_range(*map.items(), map.value_offset(row), map.value_length(row))};
    }
    case arrow::Type::STRUCT: {
      format::RowValue value;
      for (const auto& field : static_cast<const arrow::StructArray&>(array).fields()) {
        value.fields.push_back(printed_value(*field, row));
      }
      return value;
    }
    case arrow::Type::DICTIONARY: {
      const auto& encoded = static_cast<const arrow::DictionaryArray&>(array);
      return printed_value(*encoded.dictionary(), encoded.GetValueIndex(row));
    }
    default: {
      const auto scalar = array.GetScalar(row);
      return scalar.ok() ? (*scalar)->ToString() : scalar.status().ToString();
    }
  }
}

}  // namespace

model::DataType printed_type(const arrow::DataType& type, Timestamps timestamps) {
  using model::DataType;
  switch (type.id()) {
    case arrow::Type::BOOL:
      return DataType::boolean();
    case arrow::Type::INT8:
      return DataType::tiny_int();
    case arrow::Type::INT16:
      return DataType::small_int();
    case arrow::Type::INT32:
      return DataType::integer();
    case arrow::Type::INT64:
    case arrow::Type::UINT8:
    case arrow::Type::UINT16:
    case arrow::Type::UINT32:
      return DataType::big_int();
    case arrow::Type::UINT64:
      return DataType::decimal(kUint64Digits, 0);
    case arrow::Type::FLOAT:
      return DataType::float32();
    case arrow::Type::DOUBLE:
      return DataType::float64();
    case arrow::Type::DECIMAL128: {
      const auto& decimal = static_cast<const arrow::Decimal128Type&>(type);
      return DataType::decimal(decimal.precision(), decimal.scale());
    }
    case arrow::Type::BINARY:
    case arrow::Type::FIXED_SIZE_BINARY:
      return DataType::bytes();
    case arrow::Type::TIME32:
      return DataType::time(3);
    case arrow::Type::TIMESTAMP:
      return timestamps == Timestamps::kTyped ? DataType::timestamp(9) : DataType::string();
    case arrow::Type::LIST:
    case arrow::Type::FIXED_SIZE_LIST:
      return DataType::array(printed_type(*type.field(0)->type(), timestamps));
    case arrow::Type::MAP: {
      const auto& map = static_cast<const arrow::MapType&>(type);
      return DataType::map(printed_type(*map.key_type(), timestamps),
                           printed_type(*map.item_type(), timestamps));
    }
    case arrow::Type::STRUCT:
      return printed_row_type(type, timestamps);
    case arrow::Type::DICTIONARY:
      return printed_type(*static_cast<const arrow::DictionaryType&>(type).value_type(), timestamps);
    default:
      return DataType::string();
  }
}

format::Value printed_value(const arrow::Array& array, int64_t row) {
  if (array.IsNull(row)) return {};
  const arrow::ArrayData& data = *array.data();
  switch (array.type_id()) {
    case arrow::Type::UINT8:
      return int64_t{data.GetValues<uint8_t>(1)[row]};
    case arrow::Type::UINT16:
      return int64_t{data.GetValues<uint16_t>(1)[row]};
    case arrow::Type::UINT32:
      return int64_t{data.GetValues<uint32_t>(1)[row]};
    case arrow::Type::UINT64:
      return format::Decimal{data.GetValues<uint64_t>(1)[row], kUint64Digits, 0};
    case arrow::Type::DATE32: {
      const int32_t days = data.GetValues<int32_t>(1)[row];
      if (const char* text = infinity_text(days)) return text;
      return text::date_text(days);
    }
    case arrow::Type::TIMESTAMP: {
      if (const char* text = infinity_text(data.GetValues<int64_t>(1)[row])) return text;
      const bool local = static_cast<const arrow::TimestampType&>(*data.type).timezone().empty();
      return text::timestamp_text(columnar::value_at(array, row).get<format::Timestamp>(), local ? "" : "Z");
    }
    case arrow::Type::TIME64: {
      const bool micros = static_cast<const arrow::TimeType&>(*data.type).unit() == arrow::TimeUnit::MICRO;
      return clock_text(data.GetValues<uint64_t>(1)[row] * (micros ? 1000 : 1));
    }
    case arrow::Type::INTERVAL_MONTH_DAY_NANO:
      return interval_text(static_cast<const arrow::MonthDayNanoIntervalArray&>(array).GetValue(row));
    default: {
      format::Value value = columnar::value_at(array, row);
      return value.is_null() ? printed_nested(array, row) : value;
    }
  }
}

}  // namespace strom::app
