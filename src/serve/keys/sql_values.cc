#include "serve/keys/sql_values.h"

#include <algorithm>
#include <set>

#include "base/strings.h"
#include "serve/keys/keywords.h"
#include "text/value_text.h"

namespace strom::serve {

using format::Value;
using model::DataType;
using model::TypeRoot;

namespace {

std::string sql_field_name(const std::string& name) {
  const bool is_plain = !name.empty() && (name.front() < '0' || name.front() > '9') &&
                        name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == std::string::npos;
  if (is_plain && !is_keyword(name)) return name;
  std::string quoted = "\"";
  for (const char c : name) quoted.append(c == '"' ? 2 : 1, c);
  return quoted + '"';
}

std::string sql_struct_name(const DataType& type) {
  std::string fields;
  for (const model::DataField& field : type.fields)
    fields += fmt::format("{}{} {}", fields.empty() ? "" : ", ", sql_field_name(field.name),
                          sql_type_name(field.type));
  return fmt::format("STRUCT({})", fields);
}

std::string_view sql_timestamp_name(int32_t precision) {
  if (precision == 0) return "TIMESTAMP_S";
  if (precision <= 3) return "TIMESTAMP_MS";
  return precision <= 6 ? "TIMESTAMP" : "TIMESTAMP_NS";
}

// As format/arrow/scalar.cc stores it. The limits are just below those of 64-bit microseconds and
// nanoseconds.
bool to_sql_timestamp(format::Timestamp& time, int32_t precision) {
  if (precision == 0) time.millis -= time.millis % 1000;
  if (precision <= 6) time.nanos_of_milli -= time.nanos_of_milli % (precision <= 3 ? 1'000'000 : 1000);
  const int64_t limit = precision <= 6 ? 9'200'000'000'000'000 : 9'200'000'000'000;
  return time.millis > -limit && time.millis < limit;
}

bool to_sql_values(std::vector<Value>& values, const DataType& type) {
  return std::ranges::all_of(values, [&](Value& value) { return to_sql_value(value, type); });
}

bool to_sql_map(format::MapValue& map, const DataType& type) {
  if (!to_sql_values(map.keys, type.key()) || !to_sql_values(map.values, type.value())) return false;
  std::set<std::string> keys;
  return std::ranges::all_of(map.keys, [&](const Value& key) {
    return !key.is_null() && keys.insert(text::value_text(key, type.key())).second;
  });
}

}  // namespace

std::string sql_type_name(const DataType& type) {
  switch (type.root) {
    case TypeRoot::kChar:
    case TypeRoot::kString:
      return "VARCHAR";
    case TypeRoot::kBoolean:
      return "BOOLEAN";
    case TypeRoot::kBinary:
    case TypeRoot::kBytes:
      return "BLOB";
    case TypeRoot::kDecimal:
      return fmt::format("DECIMAL({},{})", type.precision, type.scale);
    case TypeRoot::kTinyInt:
      return "TINYINT";
    case TypeRoot::kSmallInt:
      return "SMALLINT";
    case TypeRoot::kInteger:
      return "INTEGER";
    case TypeRoot::kBigInt:
      return "BIGINT";
    case TypeRoot::kFloat:
      return "FLOAT";
    case TypeRoot::kDouble:
      return "DOUBLE";
    case TypeRoot::kDate:
      return "DATE";
    case TypeRoot::kTime:
      return type.precision <= 6 ? "TIME" : "TIME_NS";
    case TypeRoot::kTimestamp:
      return std::string(sql_timestamp_name(type.precision));
    case TypeRoot::kTimestampLtz:
      return type.precision <= 6 ? "TIMESTAMP WITH TIME ZONE" : "TIMESTAMPTZ_NS";
    case TypeRoot::kArray:
      return sql_type_name(type.element()) + "[]";
    case TypeRoot::kMap:
      return fmt::format("MAP({}, {})", sql_type_name(type.key()), sql_type_name(type.value()));
    case TypeRoot::kRow:
      break;
  }
  return sql_struct_name(type);
}

bool has_namesakes(const DataType& type) {
  std::set<std::string> names;
  const auto repeats = [&](const model::DataField& field) {
    return !names.insert(to_lower(field.name)).second || has_namesakes(field.type);
  };
  return std::ranges::any_of(type.fields, repeats) || std::ranges::any_of(type.children, has_namesakes);
}

bool is_sql_text(std::string_view bytes) {
  for (size_t at = 0; at < bytes.size();) {
    const size_t size = static_cast<uint8_t>(bytes[at]) < 0x80 ? 1 : first_character(bytes.substr(at)).size;
    if (size == 0) return false;
    at += size;
  }
  return true;
}

bool to_sql_value(Value& value, const DataType& type) {
  if (value.is_null()) return true;
  switch (type.root) {
    case TypeRoot::kChar:
    case TypeRoot::kString:
      return is_sql_text(value.get<std::string>());
    case TypeRoot::kBinary:
      return std::ssize(value.get<Buffer>()) == type.length;
    case TypeRoot::kDecimal:
      return format::fits_precision(value.get<format::Decimal>().unscaled, type.precision);
    case TypeRoot::kDate:  // DuckDB takes the extremes for infinities.
      return value.get<int32_t>() > -INT32_MAX && value.get<int32_t>() < INT32_MAX;
    case TypeRoot::kTime: {
      int32_t& millis = value.get<int32_t>();
      if (type.precision == 0) millis -= millis % 1000;
      return millis >= 0 && millis < 86'400'000;
    }
    case TypeRoot::kTimestamp:
    case TypeRoot::kTimestampLtz:
      return to_sql_timestamp(value.get<format::Timestamp>(), type.precision);
    case TypeRoot::kArray:
      return to_sql_values(value.get<format::ArrayValue>().elements, type.element());
    case TypeRoot::kMap:
      return to_sql_map(value.get<format::MapValue>(), type);
    case TypeRoot::kRow: {
      std::vector<Value>& fields = value.get<format::RowValue>().fields;
      for (size_t i = 0; i < fields.size(); ++i) {
        if (!to_sql_value(fields[i], type.fields[i].type)) return false;
      }
      return !fields.empty();
    }
    default:
      return true;
  }
}

}  // namespace strom::serve
