// Constants, columns, CASE, arrays, rows and subqueries.
#include <algorithm>

#include <fmt/ranges.h>

#include "base/parse_integer.h"
#include "sql/postgres/parser.h"

namespace strom::sql::postgres {

namespace {

constexpr std::string_view kBareFunctions =
    "current_date current_time current_timestamp localtime localtimestamp current_user session_user "
    "current_role user current_catalog current_schema";

Expr row_of(std::vector<Expr> fields) {
  Expr row = labelled(expr(fmt::format("row({})", joined_sql(fields)), oid::kUnspecified), "row");
  row.form = Expr::Form::kRow;
  row.items = std::move(fields);
  for (size_t i = 0; i < row.items.size(); ++i) row.items[i].label = fmt::format("f{}", i + 1);
  return row;
}

}  // namespace

Expr Parser::number(bool negative) {
  std::string text = (negative ? "-" : "") + next().text;
  std::erase(text, '_');
  return typing_.constant(text, parse_integer<int32_t>(text) ? oid::kInt4
                                : parse_integer(text)        ? oid::kInt8
                                                             : oid::kNumeric);
}

Expr Parser::parenthesized() {
  if (at_subquery()) {
    const Query inner = subquery();
    Expr value = expr(fmt::format("({})", inner.sql()), oid::kUnspecified);
    if (value.sql.contains("random()")) typing_.volatiles().add(value);
    if (!inner.result.is_known || typing_.failed()) return value;
    if (inner.result.columns.size() != 1)
      return typing_.fail("42601", "subquery must return only one column");
    value.type = inner.result.columns.front().value.type;
    return labelled(std::move(value), inner.result.columns.front().value.label);
  }
  expect("(");
  std::vector<Expr> values = expressions();
  expect(")");
  return values.size() == 1 ? std::move(values.front()) : row_of(std::move(values));
}

Expr Parser::case_expression() {
  const std::optional<Expr> subject = peek().is("when") ? std::nullopt : std::optional(expression());
  std::vector<std::string> conditions;
  std::vector<Expr> results;
  do {
    expect("when");
    conditions.push_back(subject ? compare(typing_, "=", *subject, expression()).sql : condition().sql);
    expect("then");
    results.push_back(expression());
  } while (peek().is("when"));
  results.push_back(take("else") ? expression() : Expr());
  expect("end");
  // PostgreSQL begins with the type of ELSE.
  std::ranges::rotate(results, results.end() - 1);
  Expr value = expr("CASE", typing_.unify(results));
  std::ranges::rotate(results, results.begin() + 1);
  for (size_t i = 0; i < conditions.size(); ++i)
    value.sql += fmt::format(" WHEN {} THEN {}", conditions[i], results[i].sql);
  value.sql += fmt::format(" ELSE {} END", results.back().sql);
  value.has_own_label = results.back().has_own_label;
  value.label = value.has_own_label ? results.back().label : "case";
  return value;
}

Expr Parser::array_expression() {
  if (at_subquery()) {
    const Query inner = subquery();
    const bool has_type = inner.result.is_known && inner.result.columns.size() == 1;
    if (has_type) typing_.note_nesting(inner.result.columns.front().value, true);
    const SqlType type =
        has_type ? inner.result.columns.front().value.type.array() : SqlType{oid::kUnspecified};
    return labelled(expr(fmt::format("ARRAY({})", inner.sql()), type), "array");
  }
  expect("[");
  std::vector<Expr> elements = peek().is("]") ? std::vector<Expr>() : expressions();
  expect("]");
  // The elements of ARRAY[…]::type[] are read as that type.
  if (peek().is("::")) {
    const size_t start = at_++;
    const TypeName target = type_name();
    at_ = start;
    for (Expr& element : elements) {
      if (target.type.is_array()) element = typing_.coerce(std::move(element), target.type.element());
    }
  }
  return labelled(typing_.array_of(std::move(elements)), "array");
}

Expr Parser::struct_expression() {
  Call fields{"struct_pack"};
  do {
    if (peek().kind != Token::Kind::kString && !peek().is_name()) syntax_error();
    fields.argument_names.push_back(next().text);
    expect(":");
    fields.arguments.push_back(expression());
  } while (take(","));
  expect("}");
  return call_function(typing_, {"struct_pack"}, std::move(fields));
}

Expr Parser::named() {
  if (std::optional<Expr> literal = typed_literal()) return *std::move(literal);
  const bool is_word = peek().kind == Token::Kind::kWord;
  const bool is_call = peek(1).is("(") && peek().is_any_of("left right cast");
  if (!at_name() && !is_call) return syntax_error();
  SqlName name = take_qualified_name();
  if (peek().is("(")) {
    if (name.size() > 1 && name.front() == "pg_catalog") name.erase(name.begin());
    return call(name);
  }
  if (take_all(".", "*")) {
    name = {name.back()};
    if (const Relation* source = names_.find_source(name.front())) return names_.whole_row(*source);
  }
  if (!is_word || name.size() > 1 || !lists_word(kBareFunctions, name.front()))
    return names_.column(std::move(name));
  return call_function(typing_, name, {name.front()});
}

Expr Parser::primary() {
  const Token& first = peek();
  if (first.kind == Token::Kind::kNumber) return number(false);
  if (first.kind == Token::Kind::kString) return Typing::string_constant(next().text);
  if (first.kind == Token::Kind::kParameter) {
    const auto index = parse_integer<int>(first.text);
    if (!index) return syntax_error();
    ++at_;
    return typing_.parameter(*index);
  }
  if (first.is("(")) return parenthesized();
  if (first.is("[") || take("array")) return array_expression();
  if (take("{")) return struct_expression();
  if (take("case")) return case_expression();
  if (take("null")) return {.form = Expr::Form::kNull};
  if (first.is_any_of("true false")) return typing_.constant(next().text, oid::kBool);
  if (first.is("exists") && peek(1).is("(")) {
    ++at_;
    return labelled(expr(fmt::format("(EXISTS ({}))", subquery().sql()), oid::kBool), "exists");
  }
  if (!take_all("row", "(")) return named();
  std::vector<Expr> fields;
  do {
    const Expr value = expression();
    const bool is_star = token(at_ - 1).is("*") && value.form == Expr::Form::kRow;
    std::ranges::copy(is_star ? value.items : std::vector{value}, std::back_inserter(fields));
  } while (take(","));
  expect(")");
  return row_of(std::move(fields));
}

}  // namespace strom::sql::postgres
