// The operators of functions.h.
#include <algorithm>
#include <map>

#include "pgwire/nested_json.h"
#include "sql/postgres/functions.h"
#include "sql/postgres/logical.h"
#include "sql/postgres/tokens.h"

namespace strom::sql::postgres {

namespace {

Expr condition_of(std::string sql) { return expr(std::move(sql), oid::kBool); }

// DuckDB would widen a column of seconds or milliseconds to the type of the constant.
void narrow_timestamp(Expr& constant, const SqlType& column) {
  if (!lists_word("TIMESTAMP_S TIMESTAMP_MS", column.storage) || !constant.literal ||
      (constant.type.oid != oid::kTimestamp && constant.type.oid != oid::kDate))
    return;
  const size_t point = constant.literal->find('.');
  if (point == std::string::npos ||
      (column.storage == "TIMESTAMP_MS" && constant.literal->size() - point <= 4))
    constant.sql = cast_sql(constant.sql, column.storage);
}

// DuckDB parses one string much faster than thousands of constants, but a scan can use only the constants.
std::string list_sql(const std::vector<Expr>& list) {
  constexpr size_t kLongList = 2000;
  const bool of_integers = list.front().type.is_integer();
  const auto is_plain = [&](const Expr& item) {
    return item.literal && (of_integers ? item.type.is_integer() : item.type.is_text());
  };
  if (list.size() <= kLongList || !std::ranges::all_of(list, is_plain)) return joined_sql(list);
  std::string json;
  for (const Expr& item : list) pgwire::append_json_string(json += json.empty() ? "[" : ",", *item.literal);
  const std::string texts = cast_sql(cast_sql(string_literal(json + "]"), "JSON"), "VARCHAR[]");
  return fmt::format("SELECT unnest({})", of_integers ? cast_sql(texts, "BIGINT[]") : texts);
}

// Reads a constant as the logical type of the value that it meets. PostgreSQL compares a character(n) or a
// citext as text with a constant that was made text on purpose.
Expr facing_logical(Typing& typing, Expr constant, const SqlType& type) {
  using Logical = model::LogicalType::Kind;
  if (type.logical == nullptr || constant.type.logical != nullptr ||
      constant.type.is_list() != type.is_list())
    return constant;
  const bool is_constant = constant.literal || constant.is_sample || constant.form == Expr::Form::kArray;
  const SqlType own = constant.type.is_list() ? constant.type.element() : constant.type;
  const bool stays_text = (type.logical->kind == Logical::kChar || type.logical->kind == Logical::kText) &&
                          !(constant.is_parameter && own.oid == oid::kText);
  const std::optional<SqlType> common = common_type(type, constant.type);
  const bool converts = constant.type.is_unknown() ||
                        (is_constant && ((common && common->logical) || (own.is_text() && !stays_text)));
  // An interval need not be a time.
  const bool widens = common && common->logical != nullptr && common->logical->kind == Logical::kInterval;
  return converts ? typing.convert(std::move(constant), widens ? *common : type) : std::move(constant);
}

// Returns whether both have become keys of one logical type. Otherwise neither has a logical type any more.
bool make_keys(Typing& typing, Expr& left, Expr& right, KeyUse use) {
  for (const auto& [own, other] : {std::tie(left.type, right.type), std::tie(right.type, left.type)}) {
    if (own.logical != nullptr && own.logical->kind == model::LogicalType::Kind::kEnum && other.is_number())
      typing.warn("unlike in MySQL, an enum is compared with a number by its label, not by its index");
  }
  left = facing_logical(typing, std::move(left), right.type);
  right = facing_logical(typing, std::move(right), left.type);
  const std::optional<SqlType> type = common_type(left.type, right.type);
  const bool are_texts = left.type.is_text() && right.type.is_text();
  for (Expr* side : {&left, &right}) {
    if (type && type->logical != nullptr) {
      const Expr value = typing.convert(std::move(*side), *type);
      *side = stored_text(value);
      side->sql = value_key(typing, value, use);
      if (side->sql != value.sql) side->literal.reset();
    } else {
      *side = are_texts ? typing.convert(std::move(*side), oid::kText) : typed(typing, std::move(*side));
    }
  }
  return type && type->logical != nullptr;
}

}  // namespace

KeyUse key_use_of(std::string_view comparison) {
  return comparison.starts_with("<>") || (!comparison.starts_with('<') && !comparison.starts_with('>'))
             ? KeyUse::kEquality
             : KeyUse::kComparison;
}

// Conversions stay off the columns where DuckDB compares exactly, so that scans can use the filter.
void make_comparable(Typing& typing, Expr& left, Expr& right, KeyUse use) {
  left = typing.coerce(std::move(left), right.type.is_unknown() ? SqlType::of(oid::kText) : right.type);
  right = typing.coerce(std::move(right), left.type);
  if ((left.type.logical != nullptr || right.type.logical != nullptr) && make_keys(typing, left, right, use))
    return;
  narrow_timestamp(left, right.type);
  narrow_timestamp(right, left.type);
  if (left.type.is_number() && right.type.is_number() && left.type.oid != right.type.oid &&
      (left.type.is_float() || right.type.is_float())) {
    left = typing.convert(std::move(left), oid::kFloat8);
    right = typing.convert(std::move(right), oid::kFloat8);
  }
  // DuckDB would round the text to the other type. This one has room for any bigint.
  if (mixes_text_and_number(left.type, right.type)) {
    const auto [text, number] = left.type.is_text() ? std::tie(left, right) : std::tie(right, left);
    text = number.type.is_integer() && !text.literal
               ? typing.convert(text, SqlType::numeric(kMaxPrecision, 19))
               : typing.to_numeric(text);
  }
  if (left.type.oid == oid::kJsonb || right.type.oid == oid::kJsonb) {
    left = typing.convert(std::move(left), oid::kJsonb);
    right = typing.convert(std::move(right), oid::kJsonb);
  }
  left.sql = value_key(typing, left, use);
  right.sql = value_key(typing, right, use);
}

namespace {

// The keys of the items may differ in kind, as if some are not of the type.
Expr is_in_by_keys(Typing& typing, const Expr& value, std::vector<Expr> list) {
  for (Expr& item : list) item = facing_logical(typing, std::move(item), value.type);
  if (std::optional<Expr> stored = in_stored_texts(value, list)) return *std::move(stored);
  std::map<std::string, std::vector<Expr>> by_key;
  for (Expr& item : list) {
    Expr own = value;
    make_comparable(typing, own, item, KeyUse::kEquality);
    by_key[own.sql].push_back(std::move(item));
  }
  std::vector<Expr> tests;
  tests.reserve(by_key.size());
  for (const auto& [key, items] : by_key)
    tests.push_back(condition_of(fmt::format("{} IN ({})", key, list_sql(items))));
  return condition_of(fmt::format("({})", joined_sql(tests, " OR ")));
}

// Unlike in DuckDB, a null field can make the result null.
Expr compare_rows(Typing& typing, const std::string& name, const std::vector<Expr>& left,
                  const std::vector<Expr>& right) {
  if (left.size() != right.size() || left.empty())
    return typing.fail("42601", "unequal number of entries in row expressions");
  std::vector<Expr> fields;
  if (name == "=" || name == "<>" || name.starts_with("IS")) {
    for (size_t i = 0; i < left.size(); ++i) fields.push_back(compare(typing, name, left[i], right[i]));
    return condition_of(
        fmt::format("({})", joined_sql(fields, name == "=" || name.contains("NOT") ? " AND " : " OR ")));
  }
  std::string sql = "CASE";
  for (size_t i = 0; i + 1 < left.size(); ++i) {
    sql += fmt::format(" WHEN {} IS NOT TRUE THEN {}", compare(typing, "=", left[i], right[i]).sql,
                       compare(typing, name, left[i], right[i]).sql);
  }
  if (left.size() == 1) return compare(typing, name, left.back(), right.back());
  return condition_of(
      fmt::format("{} ELSE {} END", sql, compare(typing, name, left.back(), right.back()).sql));
}

std::optional<Expr> by_rules(Typing& typing, const std::string& name, const Expr& left, const Expr& right) {
  // An operand without a type has that of the other one, if there is such an operator.
  if (name == "-" && left.type.is_unknown() != right.type.is_unknown() && !left.type.is_json())
    return apply_rules(typing, {name, {typing.coerce(left, right.type), typing.coerce(right, left.type)}});
  if (name == "+" && left.type.oid == oid::kInterval && right.type.is_unknown())
    return apply_rules(typing, {name, {left, typing.coerce(right, left.type)}});
  std::optional<Expr> result = apply_rules(typing, {name, {left, right}});
  if (!result && (name == "+" || name == "*")) return apply_rules(typing, {name, {right, left}});
  return result;
}

Expr concatenated(Typing& typing, const Expr& left, const Expr& right) {
  const auto by_rule = [](const SqlType& own, const SqlType& other) {
    return own.is_array() || ((own.oid == oid::kBytea || own.oid == oid::kJsonb) &&
                              (other.is_unknown() || other.oid == own.oid));
  };
  if (by_rule(left.type, right.type) || by_rule(right.type, left.type)) {
    if (std::optional<Expr> result = apply_rules(typing, {"||", {left, right}})) return *std::move(result);
  }
  if (left.type.is_list() && right.type.is_list())
    return expr(fmt::format("({} || {})", left.sql, right.sql), left.type);
  return expr(fmt::format("({} || {})", typing.cast_text(left), typing.cast_text(right)), oid::kText);
}

Expr no_operator(Typing& typing, std::string_view operation) {
  return typing.fail({.sqlstate = "42883",
                      .message = fmt::format("operator does not exist: {}", operation),
                      .hint = "You might need to add explicit type casts."});
}

}  // namespace

bool mixes_text_and_number(const SqlType& one, const SqlType& other) {
  const auto is_plain = [](const SqlType& type) { return type.is_text() && type.logical == nullptr; };
  return (is_plain(one) && other.is_exact() && other.reg.empty()) ||
         (is_plain(other) && one.is_exact() && one.reg.empty());
}

Expr compare(Typing& typing, const std::string& name, Expr left, Expr right) {
  if (left.form == Expr::Form::kRow && right.form == Expr::Form::kRow)
    return compare_rows(typing, name, left.items, right.items);
  if (left.has_collate) right = without_collation(std::move(right));
  if (right.has_collate) left = without_collation(std::move(left));
  if ((name == "=" || name == "<>") && (left.type.logical != nullptr || right.type.logical != nullptr)) {
    left = facing_logical(typing, std::move(left), right.type);
    right = facing_logical(typing, std::move(right), left.type);
    const std::optional<Expr> found =
        left.literal ? in_stored_texts(right, {left}) : in_stored_texts(left, {right});
    if (found) return name == "=" ? *found : condition_of(fmt::format("(NOT {})", found->sql));
  }
  make_comparable(typing, left, right, key_use_of(name));
  return condition_of(fmt::format("({} {} {})", left.sql, name, right.sql));
}

Expr is_in(Typing& typing, Expr value, std::vector<Expr> list) {
  if (list.empty()) return condition_of("false");
  if (std::ranges::any_of(list, &Expr::has_collate)) value = without_collation(std::move(value));
  // PostgreSQL first gives the value and the items that read no column one type.
  const auto is_text_constant = [](const Expr& item) {
    return item.type.is_text() && item.type.logical == nullptr && !item.is_parameter &&
           !item.sql.contains("\".\"");
  };
  if (list.size() > 1 && std::ranges::any_of(list, is_text_constant))
    value = without_citext(std::move(value));
  const auto mixes = [&](const Expr& item) { return mixes_text_and_number(value.type, item.type); };
  if (value.form == Expr::Form::kRow || list.size() == 1 || value.type.oid == oid::kJsonb ||
      typing.volatiles().occur_in(value.sql) || std::ranges::any_of(list, mixes)) {
    for (Expr& item : list) item = compare(typing, "=", value, std::move(item));
    return condition_of(fmt::format("({})", joined_sql(list, " OR ")));
  }
  const auto is_logical = [](const Expr& item) { return item.type.logical != nullptr; };
  if (is_logical(value) || std::ranges::any_of(list, is_logical))
    return is_in_by_keys(typing, value, std::move(list));
  list.push_back(std::move(value));
  const auto has_other_kind = [&](const Expr& item) {
    return item.type.is_float() ||
           (item.type.oid == oid::kNumeric && item.type.scale != list.back().type.scale);
  };
  if (list.back().type.is_unknown() || std::ranges::any_of(list, has_other_kind)) typing.unify(list);
  value = std::move(list.back());
  list.pop_back();
  for (Expr& item : list) {
    item = typing.coerce(std::move(item), value.type);
    narrow_timestamp(item, value.type);
    // DuckDB parses a long list much faster without casts.
    if (item.type.is_integer() && item.literal) item.sql = *item.literal;
  }
  return condition_of(fmt::format("({} IN ({}))", value.sql, list_sql(list)));
}

Expr quantified(Typing& typing, const std::string& name, Expr value, Expr array, bool all) {
  array =
      typing.coerce(std::move(array),
                    (value.type.is_unknown() || name == "?" ? SqlType::of(oid::kText) : value.type).array());
  value = typing.coerce(std::move(value), array.type.element());
  if (value.type.logical != nullptr && lists_word("= <> < <= > >=", name))
    array = facing_logical(typing, std::move(array), value.type.array());
  const bool is_logical = value.type.logical != nullptr || array.type.logical != nullptr;
  if (is_logical && array.form != Expr::Form::kArray)
    value = facing_logical(typing, std::move(value), array.type.element());
  if (name != (all ? "<>" : "=") || value.type.oid == oid::kJsonb ||
      (is_logical && array.form != Expr::Form::kArray) ||
      mixes_text_and_number(value.type, array.type.element())) {
    const std::string results = typing.transform(
        array, [&](const Expr& item) { return apply_operator(typing, name, value, item).sql; });
    return condition_of(
        fmt::format("CASE WHEN list_contains({0}, {1}) THEN {1} WHEN list_count({0}) = len({0}) THEN {2} END",
                    results, !all, all));
  }
  if (array.form == Expr::Form::kArray) {
    const Expr found = is_in(typing, std::move(value), std::move(array.items));
    return all ? condition_of(fmt::format("(NOT {})", found.sql)) : found;
  }
  if (const auto type = common_type(value.type, array.type.element()); type && type->oid == oid::kNumeric) {
    value = typing.convert(std::move(value), *type);
    array = typing.convert(std::move(array), type->array());
  }
  return condition_of(
      fmt::format("CASE WHEN list_contains({0}, {1}) THEN {2} WHEN len({0}) = 0 OR ({1} IS NOT NULL AND "
                  "list_count({0}) = len({0})) THEN {3} END",
                  array.sql, value.sql, !all, all));
}

Expr like(Typing& typing, std::string_view name, Expr value, Expr pattern,
          const std::optional<Expr>& escape) {
  const model::Fold fold = fold_of_match(value, pattern);
  value = typing.settle(std::move(value));
  pattern = typing.settle(std::move(pattern));
  if (fold != model::Fold::kNone) value_key(typing, value, KeyUse::kEquality);  // It may warn.
  value = stored_text(std::move(value));
  if (pattern.type.logical != nullptr) pattern = typing.convert(std::move(pattern), oid::kText);
  value.sql = folded_sql(value, fold);
  pattern.sql = folded_sql(pattern, fold);
  if (value.type.length > 0) value.sql = typing.output_text(value);
  if (value.type.is_text() || !value.type.reg.empty()) value = typing.convert(std::move(value), oid::kText);
  // Without ESCAPE, DuckDB turns a pattern into a prefix or a substring search.
  const bool escapes = escape ? escape->literal != "" : !pattern.literal || pattern.literal->contains('\\');
  const std::string clause = escapes ? " ESCAPE " + (escape ? typing.settle(*escape).sql : "'\\'") : "";
  return condition_of(fmt::format("({} {} {}{})", value.sql, name, pattern.sql, clause));
}

Expr apply_operator(Typing& typing, const std::string& name, Expr left, Expr right) {
  if (lists_word("= <> < <= > >=", name)) return compare(typing, name, std::move(left), std::move(right));
  if (lists_word("~~ ~~* !~~ !~~*", name)) {
    const Expr matches =
        like(typing, name.ends_with('*') ? "ILIKE" : "LIKE", std::move(left), std::move(right), std::nullopt);
    return name.starts_with('!') ? condition_of(fmt::format("(NOT {})", matches.sql)) : matches;
  }
  if (left.type.logical != nullptr || right.type.logical != nullptr)
    return logical_operator(typing, name, std::move(left), std::move(right));
  if (name == "||") return concatenated(typing, left, right);
  if (std::optional<Expr> result = number_operator(typing, name, left, right)) return *std::move(result);
  if (std::optional<Expr> result = by_rules(typing, name, left, right)) return *std::move(result);
  if (left.type.oid != oid::kUnspecified && right.type.oid != oid::kUnspecified && !lists_word("// **", name))
    return no_operator(typing, fmt::format("{} {} {}", left.type.name(), name, right.type.name()));
  // For DuckDB, // divides integers without a remainder, and anything else as / does.
  const auto make = [&](const std::vector<Expr>& operands) {
    return fmt::format("({} {} {})", operands[0].sql, name == "/" ? "//" : name, operands[1].sql);
  };
  if (name.contains('~')) {
    const std::optional<Expr> result = by_rules(typing, name, typing.convert(std::move(left), oid::kText),
                                                typing.convert(std::move(right), oid::kText));
    return result ? *result : no_operator(typing, name);
  }
  const std::vector<Expr> operands{typing.settle(std::move(left)), typing.settle(std::move(right))};
  return expr(make(operands), typing.probe(operands, make));
}

Expr apply_prefix(Typing& typing, const std::string& name, Expr value) {
  value = typed(typing, std::move(value));
  value = typing.plain(typing.coerce(std::move(value), SqlType::of(name == "~" ? oid::kInt4 : oid::kFloat8)));
  value.type.is_declared = false;
  // DuckDB would take a signed integer in GROUP BY or ORDER BY for a position.
  if (value.literal && value.type.oid == oid::kInt4) value.sql = cast_sql(value.sql, value.type.storage);
  if (name == "@") return labelled(call_function(typing, {"abs"}, {"abs", {std::move(value)}}), "?column?");
  if (name == "-" && !value.exact.empty())
    return with_sign_changed(value, "-", Typing::host("subtract", {"'0'", value.exact}));
  if (lists_word("+ - ~", name) && (value.type.is_number() || value.type.oid == oid::kUnspecified))
    return expr(fmt::format("({} {})", name, value.sql), value.type);
  if (std::optional<Expr> result = apply_rules(typing, {name, {value}})) return *std::move(result);
  return no_operator(typing, fmt::format("{} {}", name, value.type.name()));
}

}  // namespace strom::sql::postgres
