// Arithmetic, and the functions of numbers whose type depends on a scale.
#include <algorithm>

#include "base/parse_integer.h"
#include "sql/postgres/functions.h"
#include "sql/postgres/tokens.h"

namespace strom::sql::postgres {

namespace {

// DuckDB multiplies in 64 bits, and overflows, unless an operand has more digits than this.
constexpr int kNarrowPrecision = 18;

Expr typed_as(std::string_view sql, const SqlType& type) { return expr(cast_sql(sql, type.storage), type); }

Expr integer_operation(Typing& typing, const std::string& name, Expr left, Expr right) {
  if (name == "<<" || name == ">>") {
    left = typing.plain(std::move(left));
    return typed_as(fmt::format("{} {} {}", left.sql, name, right.sql), left.type);
  }
  SqlType type = SqlType::of(common_type(left.type, right.type)->oid);
  if (type.oid == oid::kOid) type = SqlType::of(oid::kInt8);
  const std::string a = typing.convert(std::move(left), type).sql;
  const std::string b = typing.convert(std::move(right), type).sql;
  if (name == "#") return expr(fmt::format("xor({}, {})", a, b), type);
  return expr(fmt::format("({} {} {})", a, name == "/" ? "//" : name, b), type);
}

// Grouping by floor(seconds / 300) is too common to pay for an exact quotient in every row.
std::string floor_of_quotient(const Expr& left, const Expr& right) {
  const auto divisor = right.literal ? parse_integer<int32_t>(*right.literal, 1) : std::nullopt;
  if (!divisor || !left.exact.empty()) return "";
  const std::string whole =
      cast_sql(fmt::format("floor({})", left.sql), left.type.whole_digits() < 18 ? "BIGINT" : "HUGEINT");
  return fmt::format("(({0} - ({0} % {1} + {1}) % {1}) // {1})", whole, *divisor);
}

Expr numeric_operation(Typing& typing, const std::string& name, const Expr& left, const Expr& right) {
  const Expr a = typing.plain(typing.to_numeric(left));
  const Expr b = typing.plain(typing.to_numeric(right));
  const int scale = name == "*" ? a.type.scale + b.type.scale : std::max(a.type.scale, b.type.scale);
  const auto is_rounded = [](const Expr& value) { return value.type.is_free && value.digits.empty(); };
  if (name == "/" || is_rounded(a) || is_rounded(b) || scale > kFreeScale) {
    constexpr std::string_view kNames[] = {"add", "subtract", "multiply", "divide", "modulo"};
    Expr result = free_numeric(Typing::host(kNames[std::string_view("+-*/%").find(name)],
                                            {typing.output_text(a), typing.output_text(b)}));
    if (name == "/") result.floor = floor_of_quotient(a, right);
    return result;
  }
  const int digits = name == "*" ? a.type.whole_digits() + b.type.whole_digits()
                                 : std::max(a.type.whole_digits(), b.type.whole_digits()) + 1;
  const SqlType type = SqlType::numeric(digits + scale, scale);
  const bool widens =
      name == "*" && type.precision > kNarrowPrecision && a.type.precision <= kNarrowPrecision;
  const std::string first =
      widens ? cast_sql(a.sql, SqlType::numeric(kNarrowPrecision + 1, a.type.scale).storage) : a.sql;
  Expr result = typed_as(fmt::format("{} {} {}", first, name, b.sql), type);
  if (!a.type.is_free && !b.type.is_free) return result;
  const auto shown = [](const Expr& value) {
    return value.type.is_free ? value.digits : std::to_string(value.type.scale);
  };
  return with_digits(std::move(result), name == "*" ? fmt::format("({} + {})", shown(a), shown(b))
                                                    : fmt::format("greatest({}, {})", shown(a), shown(b)));
}

// Translates round, trunc, floor and ceil.
Expr rounded(Typing& typing, const Call& call) {
  const Expr value = typing.plain(typing.to_numeric(call.arguments[0]));
  if (call.name == "floor" && !value.floor.empty())
    return typed_as(value.floor, SqlType::numeric(kMaxPrecision, 0));
  if (call.arguments.size() == 1)
    return typed_as(fmt::format("{}({})", call.name, value.sql),
                    SqlType::numeric(value.type.is_free ? kMaxPrecision : value.type.whole_digits() + 1, 0));
  const Expr digits = typing.convert(call.arguments[1], oid::kInt4);
  const auto count =
      digits.literal ? parse_integer<int>(*digits.literal, -kFreeScale, kFreeScale) : std::nullopt;
  if (!count || (call.name == "trunc" && value.type.is_free))
    return free_numeric(Typing::host(call.name, {typing.output_text(value), typing.output_text(digits)}));
  const int scale = std::max(*count, 0);
  if (!value.exact.empty() && *count >= 0)
    return typed_as(value.exact, SqlType::numeric(kMaxPrecision, scale));
  return typed_as(fmt::format("{}({}, {})", call.name, value.sql, *count),
                  SqlType::numeric(std::max(value.type.whole_digits(), -*count) + 1 + scale, scale));
}

Expr exact_sum(const Call& call, const Expr& value) {
  const std::string sum = call.aggregate("sum", value.sql);
  if (value.type.oid == oid::kInt2 || value.type.oid == oid::kInt4)
    return typed_as(sum, SqlType::of(oid::kInt8));
  SqlType type = SqlType::numeric(kMaxPrecision, value.type.scale);
  type.is_free = value.type.is_free;
  if (!type.is_free || value.digits.empty()) return typed_as(sum, type);
  return with_digits(typed_as(sum, type), call.aggregate("max", value.digits));
}

// PostgreSQL computes powers, roots and logarithms in numeric if an argument is one, and none is a float.
std::optional<Expr> transcendental(Typing& typing, Call call) {
  const auto is_numeric = [](const Expr& value) { return value.type.oid == oid::kNumeric; };
  const auto is_exact = [](const Expr& value) { return value.type.is_exact() || value.type.is_unknown(); };
  const bool has_base = call.name == "log" && call.arguments.size() == 2;
  const std::string name = lists_word("^ pow", call.name) ? "power"
                           : call.name == "log10"         ? "log"
                                                          : call.name;
  if (call.arguments.size() != (name == "power" || has_base ? 2 : 1) ||
      !std::ranges::all_of(call.arguments, is_exact) ||
      (!has_base && std::ranges::none_of(call.arguments, is_numeric)))
    return apply_rules(typing, call);
  std::vector<std::string> texts;
  if (name == "log" && !has_base) texts.emplace_back("'10'");
  for (Expr& value : call.arguments) texts.push_back(typing.output_text(typing.to_numeric(std::move(value))));
  return free_numeric(Typing::host(name, texts));
}

// The squares are summed without their point, as integers of any size.
Expr exact_spread(Typing& typing, const Call& call) {
  const Expr value = typing.plain(typing.to_numeric(call.arguments.front()));
  const std::string text = cast_sql(value.sql, "VARCHAR");
  const std::string wide =
      cast_sql(value.sql, SqlType::numeric(kNarrowPrecision + 1, value.type.scale).storage);
  const std::string square = value.type.precision <= kNarrowPrecision + 1
                                 ? cast_sql(fmt::format("{0} * {0}", wide), "VARCHAR")
                                 : Typing::host("multiply", {text, text});
  const auto total = [&](std::string_view name, const std::string& sql) {
    return cast_sql(call.aggregate(name, sql), "VARCHAR");
  };
  std::vector<std::string> parts{
      string_literal(call.name), total("count", value.sql), total("sum", value.sql),
      total("sum", cast_sql(fmt::format("replace({}, '.', '')", square), "BIGNUM"))};
  if (value.type.is_free) parts.emplace_back("'free'");
  return free_numeric(Typing::host("variance", parts));
}

}  // namespace

std::optional<Expr> number_operator(Typing& typing, const std::string& name, const Expr& left,
                                    const Expr& right) {
  const auto is_operand = [](const Expr& value) { return value.type.is_number() || value.type.is_unknown(); };
  if (!is_operand(left) || !is_operand(right)) return std::nullopt;
  if (name == "^") return transcendental(typing, {name, {left, right}});
  if (!lists_word("+ - * / % & | # << >>", name)) return std::nullopt;
  if (left.type.is_unknown() && right.type.is_unknown())
    return typing.fail("42725", fmt::format("operator is not unique: unknown {} unknown", name));
  const Expr a = typing.coerce(left, right.type);
  const Expr b = typing.coerce(right, left.type);
  if (typing.failed()) return Expr();
  if (a.type.is_integer() && b.type.is_integer()) return integer_operation(typing, name, a, b);
  if (!lists_word("+ - * / %", name)) return std::nullopt;
  if (a.type.is_exact() && b.type.is_exact()) return numeric_operation(typing, name, a, b);
  const Oid type = a.type.oid == b.type.oid ? a.type.oid : oid::kFloat8;
  return expr(fmt::format("({} {} {})", typing.convert(a, type).sql, name == "/" ? "//" : name,
                          typing.convert(b, type).sql),
              type);
}

std::optional<Expr> number_function(Typing& typing, const Call& call) {
  const std::string& name = call.name;
  const size_t count = call.arguments.size();
  if (count == 0) return std::nullopt;
  const Expr& first = call.arguments.front();
  if (lists_word("sum avg", name) && count == 1 && first.type.is_exact()) {
    Expr sum = exact_sum(call, first);
    if (name == "sum") return sum;
    const std::string rows = cast_sql(call.aggregate("count", first.sql), "VARCHAR");
    return free_numeric(Typing::host("divide", {typing.output_text(sum), rows}));
  }
  if (lists_word("stddev stddev_samp stddev_pop variance var_samp var_pop", name) && count == 1 &&
      first.type.is_exact() && !call.is_distinct && !typing.volatiles().occur_in(first.sql))
    return exact_spread(typing, call);
  if (!call.is_plain()) return std::nullopt;
  if (lists_word("power pow sqrt exp ln log log10", name)) return transcendental(typing, call);
  if (name == "mod" && count == 2) return number_operator(typing, "%", first, call.arguments[1]);
  if (lists_word("round trunc", name) && count == 2 && (first.type.is_exact() || first.type.is_unknown()))
    return rounded(typing, call);
  if (count != 1 || !first.type.is_number()) return std::nullopt;
  if (name == "abs") {
    if (!first.exact.empty())
      return with_sign_changed(first, "abs", fmt::format("ltrim({}, '-')", first.exact));
    Expr value = typing.plain(first);
    value.type.is_declared = false;
    return expr(fmt::format("abs({})", value.sql), value.type);
  }
  if (first.type.oid != oid::kNumeric) return std::nullopt;
  if (name == "sign") return typed_as(fmt::format("sign({})", first.sql), SqlType::numeric(1, 0));
  if (lists_word("round trunc floor ceil ceiling", name)) return rounded(typing, call);
  return std::nullopt;
}

}  // namespace strom::sql::postgres
