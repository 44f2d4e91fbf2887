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

// A table has these columns, although * does not show them.
Oid metadata_type(std::string_view name) {
  if (name == "__offset") return oid::kInt8;
  if (name == "__bucket") return oid::kInt4;
  if (name == "tableoid" || name == "xmin") return oid::kOid;
  return name == "__timestamp" ? oid::kTimestamptz : oid::kUnspecified;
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
  Expr value = expr("CASE", typing_.unify(results));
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

// A name in another case also matches, since Strom's names keep the case that they were created with.
std::optional<Expr> Parser::find_column(const std::vector<Column>& columns, const std::string& name) {
  for (const bool exactly : {true, false}) {
    const Column* found = nullptr;
    for (const Column& column : columns) {
      if (exactly ? column.value.label != name : !equal_ignoring_case(column.value.label, name)) continue;
      if (found != nullptr && found->value.sql != column.value.sql)
        return typing_.fail("42702", fmt::format("column reference \"{}\" is ambiguous", name));
      found = &column;
    }
    if (found == nullptr) continue;
    Expr value = found->value;
    // The engine refuses this spelling if it is that of another column of the table.
    if (!exactly && !found->table.empty()) value.sql = found->table + "." + quoted_name(name);
    return value;
  }
  return std::nullopt;
}

Expr Parser::field(const Expr& row, const std::string& name) {
  for (const Expr& item : row.items) {
    if (row.form == Expr::Form::kRow && item.label == name) return labelled(item, name);
  }
  const auto make = [&](const std::vector<Expr>& parts) {
    return fmt::format("({}).{}", parts[0].sql, quoted_name(name));
  };
  return labelled(expr(make({row}), typing_.probe({row}, make)), name);
}

// A row of nulls differs from the row that an outer join has not found, which only a marker column tells.
Expr Parser::whole_row(const Relation& source) {
  if (source.is_scalar) return labelled(source.columns.front().value, source.name);
  Expr row = labelled(expr(quoted_name(source.name), oid::kUnspecified), source.name);
  if (source.is_known) row.form = Expr::Form::kRow;
  for (const Column& column : source.columns) row.items.push_back(column.value);
  if (source.is_nullable) marked_.insert(source.position);
  if (source.marker.empty()) return row;
  std::vector<std::string> fields = distinct_sql_names(source.columns);
  for (size_t i = 0; i < fields.size(); ++i) fields[i] += " := " + row.items[i].sql;
  row.marker = source.marker;
  row.sql = fmt::format("CASE WHEN {} THEN struct_pack({}) END", row.marker, fmt::join(fields, ", "));
  return row;
}

// The name is [[database.]schema.][table.]column[.field…].
Expr Parser::column(SqlName name) {
  const auto with_fields = [&](Expr value, size_t first) {
    for (size_t i = first; i < name.size(); ++i) value = field(value, name[i]);
    return value;
  };
  for (const NameScope* scope = scope_; scope != nullptr; scope = scope->parent) {
    for (size_t table = 0; table + 1 < name.size() && table < 3; ++table) {
      for (const Relation& source : scope->sources) {
        if (!equal_ignoring_case(source.name, name[table])) continue;
        if (std::optional<Expr> found = find_column(source.columns, name[table + 1]))
          return with_fields(*std::move(found), table + 2);
        if (table + 2 == name.size() && (table > 0 || !find_column(scope->visible.columns, name[0])))
          return labelled(expr(quoted_name(SqlName{source.name, name.back()}), metadata_type(name.back())),
                          name.back());
      }
    }
    if (name.size() == 1) {
      if (std::optional<Expr> found = find_column(scope->visible.columns, name[0])) return *std::move(found);
    }
    if (!scope->visible.is_known && name.size() == 1) break;
  }
  for (const NameScope* scope = scope_; scope != nullptr; scope = scope->parent) {
    if (!scope->visible.is_known) break;
    if (std::optional<Expr> found = find_column(scope->visible.columns, name[0]))
      return with_fields(*std::move(found), 1);
    for (const Relation& source : scope->sources) {
      if (name.size() == 1 && equal_ignoring_case(source.name, name[0])) return whole_row(source);
    }
  }
  // As in DuckDB, a name may be the alias of an earlier item of the select list.
  if (scope_ != nullptr && scope_->outputs != nullptr && scope_->visible.is_known) {
    if (std::optional<Expr> found = find_column(*scope_->outputs, name[0]))
      return with_fields(*std::move(found), 1);
  }
  bool is_known = name.size() == 1 && metadata_type(name[0]) == oid::kUnspecified;
  for (const NameScope* scope = scope_; scope != nullptr; scope = scope->parent)
    is_known = is_known && scope->visible.is_known;
  if (is_known) return typing_.fail("42703", fmt::format("column \"{}\" does not exist", name[0]));
  return labelled(expr(quoted_name(name), metadata_type(name.back())), name.back());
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
  if (take_all(".", "*")) name = {name.back()};
  if (!is_word || name.size() > 1 || !lists_word(kBareFunctions, name.front()))
    return column(std::move(name));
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
  std::vector<Expr> fields = expressions();
  expect(")");
  return row_of(std::move(fields));
}

}  // namespace strom::sql::postgres
