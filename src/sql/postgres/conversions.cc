// The conversions of Typing.
#include <algorithm>

#include <fmt/ranges.h>

#include "pgwire/nested_json.h"
#include "sql/postgres/logical.h"
#include "sql/postgres/typing.h"

namespace strom::sql::postgres {

namespace {

std::string as_varchar(const Expr& value) {
  return value.type.storage == "VARCHAR" ? value.sql : cast_sql(value.sql, "VARCHAR");
}

std::string if_row_exists(const Expr& row, const std::string& sql) {
  return row.marker.empty() ? sql : fmt::format("CASE WHEN {} THEN {} END", row.marker, sql);
}

// Joins a list of strings without nulls. DuckDB returns NULL for an empty one.
std::string enclosed_list(const Expr& list, const std::string& texts, std::string_view open,
                          std::string_view separator, std::string_view close) {
  return fmt::format(
      "CASE WHEN {} IS NOT NULL THEN '{}' || coalesce(array_to_string({}, '{}'), '') || '{}' END", list.sql,
      open, texts, separator, close);
}

}  // namespace

Expr Typing::plain(Expr value) {
  const std::string storage = value.type.storage;
  const SqlType own = SqlType::of(value.type.oid);
  if (storage == "TIMESTAMP_NS" || storage == "TIMESTAMPTZ_NS") {
    value.sql =
        fmt::format("make_timestamp{0}((epoch_ns({1}) - (epoch_ns({1}) % 1000 + 1000) % 1000) // 1000)",
                    value.type.oid == oid::kTimestamptz ? "tz" : "", value.sql);
    value.type.storage = own.storage;
  } else if (value.type.oid == oid::kNumeric) {
    if (storage.starts_with("DECIMAL")) return value;
    value.type = SqlType::numeric(kMaxPrecision, 0);
    value.sql = cast_sql(value.sql, value.type.storage);
  } else if (pgwire::find_scalar(own.oid) != nullptr && storage != own.storage) {
    value.sql = cast_sql(value.sql, own.storage);
    value.type.storage = own.storage;
  }
  return value;
}

Expr Typing::from_text(const Expr& value, const SqlType& type) {
  if (value.is_sample) return coerce({}, type);
  if (value.literal) return convert(constant(*value.literal, type.oid), type);
  const std::string text = as_varchar(value);
  if (type.is_json()) {
    const std::string valid = cast_sql(cast_sql(text, "JSON"), "VARCHAR");
    return expr(type.oid == oid::kJsonb ? host("jsonb", {valid}) : valid, type);
  }
  if (!type.is_array())
    return expr(cast_sql(host("input", {type_arguments(type.oid), text}), type.storage), type);
  const Expr texts = expr(cast_sql(cast_sql(host("array_input", {text}), "JSON"), "VARCHAR[]"),
                          SqlType::of(oid::kText).array());
  return convert(texts, type);
}

Expr Typing::converted(const Expr& value, const SqlType& type) {
  const SqlType& from = value.type;
  if (!type.reg.empty() && !type.is_list() && from.is_text()) {
    if (value.is_sample) return coerce({}, type);
    return expr(checked(catalog().oid_of_name(type.reg, as_varchar(value), value.literal)), type);
  }
  if (type.is_text()) {
    Expr text = expr(cast_text(value), type);
    if (from.is_text()) text.literal = value.literal;
    text.is_sample = value.is_sample;
    return text;
  }
  if (from.is_text() && type.oid != oid::kUnspecified) return from_text(value, type);
  if (type.is_json()) {
    if (!from.is_json() && !from.is_nested())
      return fail("42846", fmt::format("cannot cast type {} to {}; use to_json()", from.name(), type.name()));
    return expr(type.oid == oid::kJsonb ? host("jsonb", {json_text(value)}) : json_text(value), type);
  }
  if (from.is_json()) {
    std::string text = fmt::format("nullif({}, 'null')", as_varchar(value));
    // A number with a fraction is rounded, as a numeric is.
    if (type.is_integer())
      text = fmt::format("coalesce(CAST(TRY_CAST({0} AS DECIMAL(38, 0)) AS VARCHAR), {0})", text);
    return from_text(expr(text, oid::kText), type);
  }
  if (from.is_array() && type.is_array()) {
    if (value.form != Expr::Form::kArray)
      return expr(transform(value, [&](const Expr& item) { return convert(item, type.element()).sql; }),
                  type);
    Expr array = value;
    for (Expr& item : array.items) item = convert(std::move(item), type.element());
    array.sql = cast_sql(fmt::format("[{}]", joined_sql(array.items)), type.storage);
    array.type = type;
    return array;
  }
  std::string sql = from.is_instant() ? plain(value).sql : value.sql;
  if (from.is_float() && type.oid == oid::kNumeric) sql = to_numeric(value).exact;
  if (!value.exact.empty() && !type.is_integer()) sql = value.exact;
  if (from.oid == oid::kTimestamptz && type.oid == oid::kTime) sql = cast_sql(sql, "TIMESTAMP");
  if (from.oid == oid::kTime && type.oid == oid::kInterval)
    sql = fmt::format("to_microseconds(epoch_us({}))", sql);
  if (from.oid == oid::kInterval && type.oid == oid::kTime) sql = fmt::format("(TIME '00:00:00' + {})", sql);
  Expr result = expr(cast_sql(sql, type.storage), type);
  if (from.is_integer() && type.is_integer()) result.literal = value.literal;
  result.is_sample = value.is_sample;
  return result;
}

Expr Typing::convert(Expr value, const SqlType& type) {
  if (failed()) return {};
  if (type.logical != nullptr) return to_logical(*this, std::move(value), type);
  value = coerce(std::move(value), type);
  if (type.storage.empty()) return value;
  if (value.type.logical != nullptr) {
    const bool stays = (type.is_list() ? type.element() : type).is_text() &&
                       value.type.logical->kind != model::LogicalType::Kind::kChar;
    value = stays ? stored_text(std::move(value)) : typed(*this, std::move(value));
  }
  const SqlType& from = value.type;
  // Text, JSON and the names of OIDs share their storage with other types.
  const bool same_kind = from.oid == type.oid || (from.is_text() && type.is_text()) ||
                         (from.is_integer() && type.is_integer()) ||
                         (from.is_json() && type.oid == oid::kJson);
  if (same_kind && from.storage == type.storage) {
    if (!type.is_free) value.exact.clear();
    value.type = type;
    return value;
  }
  Expr result =
      value.form == Expr::Form::kNull ? expr(cast_sql("NULL", type.storage), type) : converted(value, type);
  if (value.form == Expr::Form::kNull) result.form = value.form;
  result.label = std::move(value.label);
  result.has_own_label = value.has_own_label;
  return result;
}

Expr Typing::convert(Expr value, Oid type) {
  return type == oid::kNumeric ? to_numeric(std::move(value)) : convert(std::move(value), SqlType::of(type));
}

Expr Typing::to_numeric(Expr value) {
  value = coerce(typed(*this, std::move(value)), SqlType::free_numeric());
  value.type.is_declared = false;
  const SqlType from = value.type;
  if (from.oid == oid::kNumeric) return value;
  if (from.is_integer()) return convert(std::move(value), SqlType::numeric(from.whole_digits(), 0));
  if (!from.is_float() && !from.is_text() && !from.is_json())
    return convert(std::move(value), SqlType::free_numeric());
  Expr result =
      from.is_float() ? free_numeric(host("float_numeric", {type_arguments(from.oid), as_varchar(value)}))
      : value.literal ? constant(*value.literal, oid::kNumeric)
                      : free_numeric(host("input", {type_arguments(oid::kNumeric), as_varchar(value)}));
  result.label = std::move(value.label);
  result.has_own_label = value.has_own_label;
  return result;
}

std::string Typing::host_text(const Expr& value) {
  if (value.type.oid != oid::kTimestamptz) return as_varchar(plain(value));
  return cast_sql(fmt::format("timezone('UTC', {})", plain(value).sql), "VARCHAR");
}

std::string Typing::row_text(const Expr& row) {
  std::vector<std::string> fields;
  fields.reserve(row.items.size());
  for (const Expr& item : row.items) fields.push_back(host("record_field", {output_text(item)}));
  return fmt::format("concat('(', {}, ')')", fmt::join(fields, ", ',', "));
}

std::string Typing::output_text(const Expr& value) {
  const SqlType& type = value.type;
  if (type.is_unknown()) return settle(value).sql;
  if (value.form == Expr::Form::kRow) return if_row_exists(value, row_text(value));
  if (type.is_vector) return enclosed_list(value, value.sql, "", " ", "");
  if (type.is_array()) {
    const std::string texts = transform(value, [&](const Expr& item) {
      return fmt::format("coalesce({}, 'NULL')", host("array_element", {output_text(item)}));
    });
    return enclosed_list(value, texts, "{", ",", "}");
  }
  if (!type.reg.empty()) return checked(catalog().name_of_oid(type.reg, value.sql));
  if (type.is_nested()) return json_text(value);
  switch (type.oid) {
    case oid::kBool:
      return fmt::format("left({}, 1)", as_varchar(value));
    case oid::kNumeric:
      if (!value.exact.empty()) return value.exact;
      if (type.is_free || type.is_trimmed) return host("trim_scale", {as_varchar(value)});
      // DuckDB writes no zero before the point of a decimal without whole digits.
      return type.whole_digits() == 0 ? host("numeric", {as_varchar(value)}) : as_varchar(value);
    case oid::kBpchar:
      return type.length == 0
                 ? value.sql
                 : fmt::format("({0} || repeat(' ', {1} - length({0})))", value.sql, type.length);
    case oid::kBytea:
      return fmt::format("('\\x' || lower(hex({})))", value.sql);
    case oid::kDate:
      return fmt::format("replace({}, '(BC)', 'BC')", as_varchar(value));
    case oid::kFloat4:
    case oid::kFloat8:
    case oid::kTimestamp:
    case oid::kTimestamptz:
    case oid::kInterval:
      return host("output", {type_arguments(type.oid), host_text(value)});
    default:
      return as_varchar(value);
  }
}

std::string Typing::cast_text(const Expr& value) {
  if (value.type.logical != nullptr && value.type.logical->kind == model::LogicalType::Kind::kChar)
    return cast_text(typed(*this, value));
  return value.type.oid == oid::kBool || value.type.is_text() ? as_varchar(value) : output_text(value);
}

std::string Typing::json_key(const Expr& value) {
  return host("json_string", {value.type.is_text() ? output_text(value) : cast_text(value)});
}

std::string Typing::json_text(const Expr& value) {
  const SqlType& type = value.type;
  if (value.form == Expr::Form::kRow) {
    std::string sql = "concat('{'";
    for (const Expr& item : value.items) {
      std::string name = &item == value.items.data() ? "" : ",";
      pgwire::append_json_string(name, item.label);
      sql += fmt::format(", {}, coalesce({}, 'null')", string_literal(name + ":"), json_text(item));
    }
    return if_row_exists(value, sql + ", '}')");
  }
  if (type.logical != nullptr && !type.is_list()) return json_text(typed(*this, value));
  if (type.is_json() || type.oid == oid::kBool || (type.is_integer() && type.reg.empty()))
    return as_varchar(value);
  if (type.is_array()) {
    const auto element = [&](const Expr& item) {
      return fmt::format("coalesce({}, 'null')", json_text(item));
    };
    return enclosed_list(value, transform(value, element), "[", ",", "]");
  }
  if (type.oid == oid::kUnspecified) return cast_sql(fmt::format("to_json({})", value.sql), "VARCHAR");
  if (type.oid == oid::kTimestamp || type.oid == oid::kTimestamptz)
    return host("json_timestamp", {type_arguments(type.oid), host_text(value)});
  return host(type.is_number() && type.reg.empty() ? "json_number" : "json_string", {output_text(value)});
}

}  // namespace strom::sql::postgres
