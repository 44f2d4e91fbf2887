#include "sql/postgres/expression.h"

#include <algorithm>

#include "base/parse_integer.h"
#include "pgwire/datetime.h"
#include "pgwire/values.h"
#include "sql/postgres/host_functions.h"
#include "sql/postgres/logical.h"
#include "sql/sql_tokens.h"

namespace strom::sql::postgres {

namespace {

// The first row of an OID has the type that stores it.
constexpr std::pair<std::string_view, Oid> kStorageTypes[] = {
    {"BOOLEAN", oid::kBool},
    {"SMALLINT", oid::kInt2},
    {"INTEGER", oid::kInt4},
    {"BIGINT", oid::kInt8},
    {"FLOAT", oid::kFloat4},
    {"DOUBLE", oid::kFloat8},
    {"VARCHAR", oid::kText},
    {"BLOB", oid::kBytea},
    {"DATE", oid::kDate},
    {"TIME", oid::kTime},
    {"TIME WITH TIME ZONE", oid::kTimetz},
    {"TIMESTAMP", oid::kTimestamp},
    {"TIMESTAMP WITH TIME ZONE", oid::kTimestamptz},
    {"INTERVAL", oid::kInterval},
    {"UUID", oid::kUuid},
    {"BIGINT", oid::kOid},
    {"VARCHAR", oid::kJson},
    {"JSON", oid::kJson},
    {"TINYINT", oid::kInt2},
    {"UTINYINT", oid::kInt2},
    {"USMALLINT", oid::kInt4},
    {"UINTEGER", oid::kOid},
    {"UBIGINT", oid::kNumeric},
    {"HUGEINT", oid::kNumeric},
    {"UHUGEINT", oid::kNumeric},
    {"TIME_NS", oid::kTime},
    {"TIMESTAMP_S", oid::kTimestamp},
    {"TIMESTAMP_MS", oid::kTimestamp},
    {"TIMESTAMP_NS", oid::kTimestamp},
    {"TIMESTAMPTZ_NS", oid::kTimestamptz},
};

// Each type converts implicitly to the later ones of its kind.
constexpr Oid kNumberOrder[] = {oid::kInt2,    oid::kInt4,   oid::kInt8,  oid::kOid,
                                oid::kNumeric, oid::kFloat4, oid::kFloat8};
constexpr Oid kInstantOrder[] = {oid::kDate, oid::kTimestamp, oid::kTimestamptz};

Oid later_of(std::span<const Oid> order, Oid a, Oid b) {
  return *std::max(std::ranges::find(order, a), std::ranges::find(order, b));
}

}  // namespace

SqlType SqlType::of(Oid type) {
  if (type == oid::kNumeric) return free_numeric();
  if (const Oid element = pgwire::element_of(type); element != 0) return of(element).array();
  if (pgwire::is_untyped(type)) return {type};
  for (const auto& [name, own] : kStorageTypes) {
    if (own == type) return {type, std::string(name)};
  }
  return {type, "VARCHAR"};
}

SqlType SqlType::of_duckdb(std::string_view name) {
  SqlType type{oid::kUnspecified};
  if (name.ends_with("]")) {
    type = of_duckdb(name.substr(0, name.rfind('['))).array();
  } else if (name.starts_with("DECIMAL(")) {
    const std::vector<std::string_view> parts = split(name.substr(8, name.size() - 9), ',');
    type = numeric(parse_integer<int>(parts.front()).value_or(kMaxPrecision),
                   parse_integer<int>(parts.back()).value_or(0));
    type.is_declared = true;
  } else if (name.starts_with("ENUM(")) {
    type.oid = name.starts_with("ENUM(','") ? oid::kChar : oid::kText;  // The catalog marks "char" so.
  } else if (name == "\"NULL\"") {
    return of(oid::kText);
  } else if (const auto* found =
                 std::ranges::find(kStorageTypes, name, &std::pair<std::string_view, Oid>::first);
             found != std::end(kStorageTypes)) {
    type = found->second == oid::kNumeric ? numeric(kMaxPrecision, 0) : SqlType{found->second};
  }
  type.storage = name;
  return type;
}

SqlType SqlType::numeric(int precision, int scale) {
  precision = std::clamp(precision, std::max(scale, 1), kMaxPrecision);
  return {oid::kNumeric, fmt::format("DECIMAL({},{})", precision, scale), precision, scale};
}

SqlType SqlType::free_numeric() {
  SqlType type = numeric(kMaxPrecision, kFreeScale);
  type.is_free = true;
  return type;
}

bool SqlType::is_integer() const {
  return oid == oid::kInt2 || oid == oid::kInt4 || oid == oid::kInt8 || oid == oid::kOid;
}

bool SqlType::is_instant() const { return std::ranges::count(kInstantOrder, oid) > 0; }

bool SqlType::is_nested() const { return oid == oid::kUnspecified && (is_list() || storage.ends_with(")")); }

int SqlType::whole_digits() const {
  return oid == oid::kNumeric ? precision - scale : oid == oid::kInt2 ? 5 : oid == oid::kInt8 ? 19 : 10;
}

SqlType SqlType::element() const {
  if (!is_list()) return {oid::kUnspecified};
  const std::string name = storage.substr(0, storage.rfind('['));
  if (!is_array()) return of_duckdb(name);
  SqlType type = *this;
  type.oid = pgwire::element_of(oid);
  type.storage = name;
  type.is_vector = false;
  return type;
}

SqlType SqlType::array() const {
  SqlType type = *this;
  type.oid = pgwire::array_of(oid);
  type.is_vector = false;
  if (!storage.empty()) type.storage += "[]";
  return type;
}

SqlType SqlType::without_logical() const {
  SqlType type = *this;
  type.logical = nullptr;
  type.shows_source = false;
  return type;
}

std::string SqlType::name() const {
  if (shows_source) return logical_name(*logical) + (is_list() ? "[]" : "");
  return oid == oid::kUnspecified && !storage.empty() ? storage : pgwire::type_name({oid});
}

std::optional<SqlType> common_type(const SqlType& a, const SqlType& b) {
  if (a.is_unknown() || b.is_unknown()) return a.is_unknown() ? b : a;
  if (a.is_array() && b.is_array()) {
    const std::optional<SqlType> element = common_type(a.element(), b.element());
    return element ? std::optional(element->array()) : std::nullopt;
  }
  if (a.logical != nullptr || b.logical != nullptr) {
    if (std::optional<SqlType> logical = common_logical_type(a, b)) return logical;
    return common_type(a.without_logical(), b.without_logical());
  }
  if (a.oid == b.oid && a.storage == b.storage && a.is_free == b.is_free) {
    SqlType same = a;
    same.is_declared = a.is_declared && b.is_declared;
    same.is_trimmed = a.is_trimmed && b.is_trimmed;
    if (a.length != b.length) same.length = 0;
    same.is_varchar = a.is_varchar && b.is_varchar;
    return same;
  }
  if (a.is_text() && b.is_text()) {
    SqlType text = SqlType::of(a.oid == b.oid ? a.oid : oid::kText);
    text.is_varchar = (a.is_varchar && b.oid == oid::kVarchar) || (b.is_varchar && a.oid == oid::kVarchar);
    return text;
  }
  if (a.is_instant() && b.is_instant()) return SqlType::of(later_of(kInstantOrder, a.oid, b.oid));
  if (a.is_json() && b.is_json()) return SqlType::of(std::max(a.oid, b.oid));
  if (!a.is_number() || !b.is_number())
    return a.oid == b.oid && a.oid != oid::kUnspecified ? std::optional(SqlType::of(a.oid)) : std::nullopt;
  SqlType type = SqlType::of(later_of(kNumberOrder, a.oid, b.oid));
  type.reg = a.reg.empty() ? b.reg : a.reg;
  if (type.oid != oid::kNumeric) return type;
  const int scale = std::max(a.scale, b.scale);
  type = SqlType::numeric(std::max(a.whole_digits(), b.whole_digits()) + scale, scale);
  type.is_free = a.is_free || b.is_free;
  type.is_trimmed = (a.is_trimmed || a.scale == 0) && (b.is_trimmed || b.scale == 0);
  return type;
}

Expr labelled(Expr value, std::string label) {
  value.label = std::move(label);
  value.has_own_label = true;
  return value;
}

Expr free_numeric(std::string text_sql) {
  const SqlType type = SqlType::free_numeric();
  Expr value = expr(cast_sql(text_sql, type.storage), type);
  value.exact = std::move(text_sql);
  return value;
}

Expr with_digits(Expr number, std::string digits) {
  number.type.is_free = true;
  number.exact = fmt::format("{}('round', {}, {})", kHostFunction, cast_sql(number.sql, "VARCHAR"),
                             cast_sql(digits, "VARCHAR"));
  number.digits = std::move(digits);
  return number;
}

Expr with_sign_changed(const Expr& number, std::string_view function, std::string text_sql) {
  Expr result = free_numeric(std::move(text_sql));
  if (number.digits.empty()) return result;
  result.sql = fmt::format("({}({}))", function, number.sql);
  result.type = number.type;
  result.digits = number.digits;
  return result;
}

std::string cast_sql(std::string_view sql, std::string_view storage) {
  return fmt::format("CAST({} AS {})", sql, storage);
}

std::string joined_sql(const std::vector<Expr>& values, std::string_view separator) {
  std::string sql;
  for (const Expr& value : values) sql.append(sql.empty() ? "" : separator).append(value.sql);
  return sql;
}

std::string raise_sql(std::string_view sqlstate, std::string_view message) {
  return fmt::format("error({})", string_literal(fmt::format("[{}] {}", sqlstate, message)));
}

std::string duckdb_input(const format::Value& value, Oid type) {
  std::string text;
  if (type == oid::kInterval) {
    const auto interval = pgwire::Interval::of(value);
    return fmt::format("{} months {} days {} microseconds", interval.months, interval.days, interval.micros);
  }
  if (type == oid::kBytea) {
    for (const uint8_t byte : value.get<Buffer>()) text += fmt::format("\\x{:02x}", byte);
    return text;
  }
  pgwire::encode(text, value, type, false, {});
  if (!SqlType{type}.is_instant() || !text.ends_with(" BC")) return text;
  text.resize(text.size() - 3);
  return text.insert(std::min(text.find(' '), text.size()), " (BC)");
}

}  // namespace strom::sql::postgres
