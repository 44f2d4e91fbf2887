// Operators, by PostgreSQL's precedence. The translation has parentheses around each of them.
#include <algorithm>

#include "base/parse_integer.h"
#include "sql/postgres/logical.h"
#include "sql/postgres/parser.h"

namespace strom::sql::postgres {

namespace {

// Prepares the left operand of a comparison with the rows of a subquery.
Expr facing(Typing& typing, Expr value, const Query& rows) {
  const std::vector<Column>& columns = rows.result.columns;
  if (value.form == Expr::Form::kRow && value.items.size() == columns.size()) {
    for (size_t i = 0; i < columns.size(); ++i)
      value.items[i] = typing.coerce(std::move(value.items[i]), columns[i].value.type);
    value.sql = fmt::format("row({})", joined_sql(value.items));
  }
  if (columns.size() != 1) return value;
  const SqlType& other = columns.front().value.type;
  value = typing.coerce(std::move(value), other);
  const bool widens = value.type.is_number() && other.is_number() &&
                      (value.type.oid == oid::kFloat4) != (other.oid == oid::kFloat4);
  return widens ? typing.convert(std::move(value), oid::kFloat8) : std::move(value);
}

// The conditions of a subquery are noted on their own.
void note_filter(Typing& typing, const Expr& condition) {
  const std::string& sql = condition.sql;
  if ((sql.contains("nspname") || sql.contains("schema")) && !sql.contains(" FROM "))
    typing.catalog().note_schema_filter(sql);
}

// Compares a value with the rows of a subquery. `comparison` is IN, NOT IN, or an operator with ANY or ALL.
Expr against_rows(Typing& typing, Expr value, const std::string& comparison, const Query& rows) {
  value = facing(typing, std::move(value), rows);
  std::string sql = rows.sql();
  const std::vector<Column>& columns = rows.result.columns;
  std::vector<Expr> own = value.form == Expr::Form::kRow ? value.items : std::vector{value};
  std::vector<Expr> names;
  std::vector<Expr> others;
  bool has_keys = false;
  for (size_t i = 0; own.size() == columns.size() && i < own.size(); ++i) {
    names.push_back(expr(fmt::format("strom_row_{}", i), columns[i].value.type));
    others.push_back(names.back());
    if (!is_compared_by_key(own[i].type) && !is_compared_by_key(others[i].type)) continue;
    make_comparable(typing, own[i], others[i], key_use_of(comparison));
    has_keys = true;
  }
  if (has_keys)
    value.sql = value.form == Expr::Form::kRow ? fmt::format("row({})", joined_sql(own)) : own[0].sql;
  if (joined_sql(others) != joined_sql(names))
    sql = fmt::format("SELECT {} FROM ({}) AS strom_rows({})", joined_sql(others), sql, joined_sql(names));
  return expr(fmt::format("({} {} ({}))", value.sql, comparison, sql), oid::kBool);
}

Expr negated_if(bool negate, Expr value) {
  return negate ? expr(fmt::format("(NOT {})", value.sql), oid::kBool) : std::move(value);
}

// Text is ordered by its bytes, unless the collation names a language.
Expr collated(Typing& typing, Expr value, const std::string& name) {
  value = typing.settle(std::move(value));
  if (name != "default") {
    value = without_collation(std::move(value));
    value.has_collate = true;
  }
  if (lists_word("default c posix ucs_basic c.utf8 c.utf-8", name)) return value;
  const std::string language = name.substr(0, name.find_first_of("_-."));
  if (lists_word("tr az lt", language))
    typing.warn("a collation changes only the order of text, not its case");
  value.sql = fmt::format("({} COLLATE {})", value.sql,
                          quoted_name(language == "und" || language.empty() ? "en" : language));
  value.literal.reset();
  return value;
}

}  // namespace

Expr Parser::expression(Level level) {
  const Nested nested(*this);
  Expr left = prefixed();
  // Each operator of a chain nests the translation one level deeper.
  for (size_t operators = 0; typing_.evaluate_once(left), names_.represent(left), take_infix(left, level);
       ++operators) {
    if (operators > 4 * kMaxNesting || left.sql.size() > kMaxTranslationBytes) break;
  }
  if (left.sql.size() > kMaxTranslationBytes || (operator_level() && *operator_level() >= level))
    return typing_.fail("54001",
                        "the statement is too complex; split long or deeply nested expressions with WITH");
  return left;
}

Expr Parser::condition() { return typing_.coerce(expression(), SqlType::of(oid::kBool)); }

std::string Parser::filter() {
  const bool before = std::exchange(in_filter_, true);
  std::string sql = condition().sql;
  in_filter_ = before;
  return sql;
}

std::vector<Expr> Parser::expressions() {
  std::vector<Expr> values;
  do {
    values.push_back(expression());
  } while (take(","));
  return values;
}

Expr Parser::prefixed() {
  if (take("not")) {
    const bool before = std::exchange(in_filter_, false);
    Expr value = typing_.coerce(expression(kNot), SqlType::of(oid::kBool));
    in_filter_ = before;
    return negated_if(true, std::move(value));
  }
  if (peek().is("-") && peek(1).kind == Token::Kind::kNumber && !peek(2).is("::")) {
    ++at_;
    return number(true);
  }
  if (!peek().is_any_of("+ - ~ @ |/ ||/")) return postfix(primary());
  const std::string name = next().text;
  return apply_prefix(typing_, name, expression(name == "+" || name == "-" ? kUnary : kSum));
}

std::optional<Parser::Level> Parser::operator_level() const {
  const Token& next = peek();
  if (next.is("operator") && peek(1).is("(")) return kOther;
  if (next.kind != Token::Kind::kSymbol || next.is_any_of("( ) [ ] { } , . : :: := ; =>"))
    return std::nullopt;
  if (next.is_any_of("= <> < <= > >=")) return kComparison;
  if (next.is_any_of("+ -")) return kSum;
  if (next.is_any_of("* / % //")) return kProduct;
  if (next.is_any_of("^ **")) return kPower;
  return next.text.find_first_not_of("+-*/<>=~!@#%^&|?") == std::string::npos ? std::optional(kOther)
                                                                              : std::nullopt;
}

std::string Parser::take_operator() {
  if (!take_all("operator", "(")) return next().text;
  take_all("pg_catalog", ".");
  if (!operator_level() || peek().kind != Token::Kind::kSymbol) syntax_error();
  std::string name = next().text;
  expect(")");
  return name;
}

// Reads the right operand, whose operators bind at least as tightly as `level`.
Expr Parser::operation(const std::string& name, Expr left, Level level) {
  if (!peek().is_any_of("any some all") || !peek(1).is("(")) {
    Expr right = expression(level);
    if (!name.contains("~~") || !take("escape"))
      return apply_operator(typing_, name, std::move(left), std::move(right));
    const Expr escape = expression(level);
    return negated_if(name.starts_with('!'), like(typing_, name.ends_with('*') ? "ILIKE" : "LIKE",
                                                  std::move(left), std::move(right), escape));
  }
  const bool all = next().is("all");
  if (!at_subquery()) return quantified(typing_, name, std::move(left), parenthesized(), all);
  const Query inner = subquery();
  if (!lists_word("= <> < <= > >=", name))
    return typing_.unsupported(name + " with ANY or ALL of a subquery");
  return against_rows(typing_, std::move(left), name + (all ? " ALL" : " ANY"), inner);
}

// Reads what follows IS.
Expr Parser::test(Expr value) {
  const std::string is = take("not") ? "IS NOT" : "IS";
  if (take_all("distinct", "from"))
    return compare(typing_, is + " DISTINCT FROM", std::move(value), expression(kComparison));
  if (!peek().is_any_of("null true false unknown")) return syntax_error();
  const bool of_null = peek().is("null");
  const std::string what = peek().is("unknown") ? "NULL" : to_upper(peek().text);
  ++at_;
  if (!of_null) value = typing_.coerce(std::move(value), SqlType::of(oid::kBool));
  std::vector<Expr> fields = value.form == Expr::Form::kRow ? value.items : std::vector{value};
  for (Expr& own : fields) own.sql = fmt::format("{} {} {}", own.sql, is, what);
  return expr(fmt::format("({})", joined_sql(fields, " AND ")), oid::kBool);
}

Expr Parser::between(const Expr& value) {
  const bool is_symmetric = take("symmetric");
  take("asymmetric");
  const Expr low = expression(kOther);
  expect("and");
  const Expr high = expression(kOther);
  const auto within = [&](const Expr& first, const Expr& last) {
    const std::string above = compare(typing_, ">=", value, first).sql;
    return fmt::format("({} AND {})", above, compare(typing_, "<=", value, last).sql);
  };
  return expr(
      is_symmetric ? fmt::format("({} OR {})", within(low, high), within(high, low)) : within(low, high),
      oid::kBool);
}

Expr Parser::predicate(Expr value) {
  const bool negate = take("not");
  if (take("between")) {
    typing_.volatiles().release(value.sql);  // PostgreSQL also evaluates it twice.
    return negated_if(negate, between(value));
  }
  if (peek().is_any_of("like ilike"))
    return operation(fmt::format("{}~~{}", negate ? "!" : "", next().is("ilike") ? "*" : ""),
                     std::move(value), kOther);
  if (take_all("similar", "to")) {
    if (fold_of(value.type) != model::Fold::kNone)
      typing_.warn("unlike in the source, SIMILAR TO does not ignore case");
    const bool is_padded = value.type.logical != nullptr && value.type.logical->length > 0;
    Call similar{"similar_to",
                 {is_padded ? typed(typing_, std::move(value)) : std::move(value), expression(kOther)}};
    similar.arguments.push_back(take("escape") ? expression(kOther) : Typing::string_constant("\\"));
    const std::optional<Expr> matches = apply_rules(typing_, similar);
    return matches ? negated_if(negate, *matches)
                   : typing_.fail("42883", "SIMILAR TO needs operands of type text");
  }
  expect("in");
  if (at_subquery()) return against_rows(typing_, std::move(value), negate ? "NOT IN" : "IN", subquery());
  expect("(");
  std::vector<Expr> list = expressions();
  expect(")");
  return negated_if(negate, is_in(typing_, std::move(value), std::move(list)));
}

bool Parser::take_infix(Expr& left, Level level) {
  constexpr std::string_view kPredicates = "between in like ilike similar";
  const SqlType truth = SqlType::of(oid::kBool);
  if ((level <= kOr && peek().is("or")) || (level <= kAnd && peek().is("and"))) {
    const std::string word = peek().text;
    std::string sql = "(" + typing_.coerce(std::move(left), truth).sql;
    while (take(word) && sql.size() <= kMaxTranslationBytes)
      sql += fmt::format(" {} {}", to_upper(word),
                         typing_.coerce(expression(word == "or" ? kAnd : kNot), truth).sql);
    left = expr(sql + ")", truth);
  } else if (level <= kIs && take("is")) {
    left = test(std::move(left));
  } else if (level <= kIs && peek().is_any_of("isnull notnull")) {
    left = expr(fmt::format("({} IS {}NULL)", left.sql, next().is("isnull") ? "" : "NOT "), truth);
  } else if (level <= kPredicate && peek(peek().is("not") ? 1 : 0).is_any_of(kPredicates)) {
    const bool selects = in_filter_ && !peek().is("not");
    left = predicate(std::move(left));
    if (selects) note_filter(typing_, left);
  } else if (level <= kZone && take_all("at", "time")) {
    expect("zone");
    left = call_function(typing_, {"timezone"}, {"timezone", {expression(kUnary), std::move(left)}});
  } else if (const std::optional<Level> own = operator_level(); own && *own >= level) {
    const std::string name = take_operator();
    left = operation(name, std::move(left), static_cast<Level>(*own + 1));
    if (in_filter_ && lists_word("= ~ ~* ~~ ~~*", name)) note_filter(typing_, left);
  } else {
    if (peek().is("overlaps")) typing_.unsupported("OVERLAPS");
    return false;
  }
  return true;
}

// A subscript outside an array gives NULL, where DuckDB would count a negative one from the end.
Expr Parser::subscript(const Expr& array) {
  const auto bound = [&](std::string_view absent) {
    if (peek().is_any_of(": ]")) return std::string(absent);
    const Expr index = typing_.convert(expression(), oid::kInt4);
    return array.type.is_vector ? fmt::format("({} + 1)", index.sql) : index.sql;
  };
  Expr result;
  if (array.type.is_json() || (array.type.logical != nullptr && !array.type.is_list() &&
                               array.type.logical->kind == model::LogicalType::Kind::kJsonb)) {
    result =
        apply_operator(typing_, "#>", array, typing_.array_of({typing_.convert(expression(), oid::kText)}));
  } else if (!array.type.is_list()) {
    const auto make = [](const std::vector<Expr>& parts) {
      return fmt::format("({})[{}]", parts[0].sql, parts[1].sql);
    };
    const std::vector<Expr> parts{array, typing_.settle(expression())};
    result = expr(make(parts), typing_.probe(parts, make));
  } else if (const std::string first = bound("1"); take(":")) {
    const std::string last = bound("2147483647");
    result =
        expr(fmt::format("list_slice({0}, if({1} < 1, 1, {1}), if({2} < 0, 0, {2}))", array.sql, first, last),
             array.type);
  } else {
    result = expr(fmt::format("list_extract({0}, greatest({1}, 0))", array.sql, first), array.type.element());
  }
  expect("]");
  result.label = array.label;
  result.has_own_label = array.has_own_label;
  return result;
}

Expr Parser::postfix(Expr value) {
  for (size_t count = 0; count < kMaxNesting && value.sql.size() <= kMaxTranslationBytes; ++count) {
    names_.represent(value);
    if (take("::")) {
      value = cast_as(typing_, std::move(value), type_name());
    } else if (take("[")) {
      value = subscript(value);
    } else if (take("collate")) {
      value = collated(typing_, std::move(value), to_lower(take_qualified_name().back()));
    } else if (take(".")) {
      value = names_.field(value, take_name());
    } else {
      break;
    }
  }
  return value;
}

}  // namespace strom::sql::postgres
