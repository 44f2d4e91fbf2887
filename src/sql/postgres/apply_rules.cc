// Chooses a rule of function_rules.cc, and fills in its template.
#include <algorithm>

#include "sql/postgres/functions.h"
#include "sql/postgres/host_functions.h"
#include "sql/postgres/tokens.h"

namespace strom::sql::postgres {

namespace {

Oid type_of_letter(char letter) {
  constexpr std::string_view kLetters = "bilnfrsyujJdmtzv";
  constexpr Oid kTypes[] = {oid::kBool,   oid::kInt4,      oid::kInt8,        oid::kNumeric,
                            oid::kFloat8, oid::kFloat4,    oid::kText,        oid::kBytea,
                            oid::kUuid,   oid::kJson,      oid::kJsonb,       oid::kDate,
                            oid::kTime,   oid::kTimestamp, oid::kTimestamptz, oid::kInterval};
  if (letter == 'S') return pgwire::array_of(oid::kText);
  return kLetters.contains(letter) ? kTypes[kLetters.find(letter)] : oid::kUnspecified;
}

// How well an argument fits a parameter. A lenient fit is one that PostgreSQL refuses, but whose meaning is
// clear.
enum class Fit : uint8_t { kExact, kImplicit, kLenient, kNone };

Fit fit_of(const SqlType& type, char letter) {
  const Oid wanted = type_of_letter(letter);
  const auto implicit_if = [](bool fits) { return fits ? Fit::kImplicit : Fit::kNone; };
  if (type.is_unknown() || letter == 'x' || (type.oid == wanted && wanted != oid::kUnspecified))
    return Fit::kExact;
  switch (letter) {
    case 'a':
      return type.is_list() ? Fit::kExact : Fit::kNone;
    case 'e':
      return type.is_array() ? Fit::kNone : Fit::kExact;
    case 'i':
      return type.oid == oid::kInt2 ? Fit::kImplicit : type.is_integer() ? Fit::kLenient : Fit::kNone;
    case 'l':
    case 'n':
      return implicit_if(type.is_integer());
    case 'f':
      return implicit_if(type.is_number());
    case 's':
      return type.is_text() ? Fit::kExact : implicit_if(!type.reg.empty());
    case 'S':
      return implicit_if(type.element().is_text());
    case 't':
      return implicit_if(type.oid == oid::kDate);
    case 'z':
      return implicit_if(type.is_instant());
    case 'j':
    case 'J':
      if (type.is_json()) return letter == 'j' ? Fit::kExact : Fit::kImplicit;
      return type.is_nested() || type.is_text() ? Fit::kLenient : Fit::kNone;
    default:
      return Fit::kNone;
  }
}

Fit fit_of(const Rule& rule, const Call& call) {
  if (rule.parameters.size() != call.arguments.size() || !lists_word(rule.names, call.name) ||
      (!call.is_plain() && !rule.sql.contains('{')))
    return Fit::kNone;
  Fit worst = Fit::kExact;
  bool has_array = !rule.parameters.contains('a');
  for (size_t i = 0; i < call.arguments.size(); ++i) {
    worst = std::max(worst, fit_of(call.arguments[i].type, rule.parameters[i]));
    has_array = has_array || (rule.parameters[i] == 'a' && call.arguments[i].type.is_list());
  }
  return has_array ? worst : Fit::kNone;
}

// Arrays and their elements get one element type.
void unify_elements(Typing& typing, std::string_view letters, std::vector<Expr>& arguments) {
  std::optional<SqlType> element = SqlType();
  for (size_t i = 0; i < letters.size() && element; ++i) {
    const SqlType& type = arguments[i].type;
    if (letters[i] == 'e') element = common_type(*element, type);
    if (letters[i] == 'a' && !type.is_unknown()) element = common_type(*element, type.element());
  }
  for (size_t i = 0; i < letters.size(); ++i) {
    if (letters[i] != 'a' && letters[i] != 'e') continue;
    arguments[i] = element ? typing.convert(arguments[i], letters[i] == 'a' ? element->array() : *element)
                           : typing.settle(arguments[i]);
  }
}

std::vector<Expr> converted_arguments(Typing& typing, const Rule& rule, std::vector<Expr> arguments) {
  for (size_t i = 0; i < arguments.size(); ++i) {
    const char letter = rule.parameters[i];
    if (letter == 'x') {
      arguments[i] = typing.settle(arguments[i]);
    } else if (letter != 'a' && letter != 'e') {
      const bool stays = letter == 'j' && arguments[i].type.oid == oid::kJsonb;
      // A pattern sees the blanks of a character(n).
      if (i == 0 && arguments[i].type.length > 0 && letter == 's' &&
          (rule.names.contains('~') || rule.names == "similar_to" || rule.names == "octet_length"))
        arguments[i].sql = typing.output_text(arguments[i]);
      if (!stays) arguments[i] = typing.convert(arguments[i], type_of_letter(letter));
    }
  }
  if (!rule.parameters.contains('a')) return arguments;
  unify_elements(typing, rule.parameters, arguments);
  // A constant may have widened a logical type.
  if (std::ranges::any_of(arguments, [](const Expr& one) { return one.type.logical != nullptr; }))
    unify_elements(typing, rule.parameters, arguments);
  return arguments;
}

std::string argument_sql(Typing& typing, char form, const Expr& argument) {
  if (form == '#') return typing.cast_text(argument);
  if (form == '^') return typing.json_key(argument);
  if (form == '%') return typing.json_text(argument);
  if (form == '~') return typing.type_arguments(argument.type.oid) + ", " + typing.host_text(argument);
  return argument.sql;
}

std::string filled(Typing& typing, std::string_view rest, const Call& call,
                   const std::vector<Expr>& arguments) {
  std::string sql;
  while (!rest.empty() && !typing.failed()) {
    const char first = rest.front();
    const char second = rest.size() > 1 ? rest[1] : ' ';
    size_t used = 2;
    if (first == '$' && second == 't') {
      sql += typing.now();
    } else if (first == '$' && (second == '_' || second == '0')) {
      sql += second == '_' ? call.name : string_literal(typing.zone().name());
    } else if (std::string_view("$#%^~").contains(first) && second >= '1' && second <= '9') {
      sql += argument_sql(typing, first, arguments.at(static_cast<size_t>(second - '1')));
    } else if (first == '@') {
      used = rest.find('(') + 1;
      sql += fmt::format("{}('{}', ", kHostFunction, rest.substr(1, used - 2));
    } else if (first == '!') {
      used = rest.find(')') + 1;
      sql += raise_sql(rest.substr(2, 5), rest.substr(8, used - 9));
    } else if (first == '{') {
      used = rest.find('}') + 1;
      sql += call.aggregate("", filled(typing, rest.substr(1, used - 2), call, arguments));
    } else {
      used = 1;
      sql += first;
    }
    rest.remove_prefix(used);
  }
  return sql;
}

Expr applied(Typing& typing, const Rule& rule, const Call& call) {
  const std::vector<Expr> arguments = converted_arguments(typing, rule, call.arguments);
  std::string sql = filled(typing, rule.sql, call, arguments);
  if (rule.result == 'N') return free_numeric(std::move(sql));
  if (rule.result == 'F') return typing.to_numeric(expr(std::move(sql), oid::kFloat8));
  if (!std::string_view("1EA").contains(rule.result))
    return expr(std::move(sql), type_of_letter(rule.result));
  const SqlType& first = arguments.front().type;
  if (call.name == "array_agg" && (first.is_list() || arguments.front().label == "row"))
    typing.note_nesting(arguments.front(), true);
  SqlType type = rule.result == '1' ? first : rule.result == 'E' ? first.element() : first.array();
  type.is_declared = false;
  return expr(std::move(sql), std::move(type));
}

}  // namespace

std::string Call::aggregate(std::string_view function, std::string_view sql) const {
  return fmt::format("{}({}{}{}){}", function, is_distinct ? "DISTINCT " : "", sql, order, suffix);
}

std::optional<Expr> apply_rules(Typing& typing, const Call& call) {
  const Rule* best = nullptr;
  Fit best_fit = Fit::kNone;
  for (const Rule& rule : function_rules()) {
    if (const Fit fit = fit_of(rule, call); fit < best_fit) {
      best = &rule;
      best_fit = fit;
    }
  }
  if (best == nullptr) return std::nullopt;
  return applied(typing, *best, call);
}

}  // namespace strom::sql::postgres
