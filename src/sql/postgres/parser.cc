// The parser's cursor, and the statement as a whole.
#include "sql/postgres/parser.h"

#include <algorithm>

#include "base/display_text.h"

namespace strom::sql::postgres {

Parser::Nested::Nested(Parser& parser) : parser_(parser) {
  if (++parser_.depth_ > kMaxNesting)
    parser_.typing_.fail("54001", fmt::format("the statement is nested more than {} deep", kMaxNesting));
}

const Token& Parser::token(size_t index) const {
  return typing_.failed() || index >= tokens_.size() ? tokens_.back() : tokens_[index];
}

const Token& Parser::next() {
  const Token& taken = peek();
  ++at_;
  return taken;
}

bool Parser::take(std::string_view word) {
  if (!peek().is(word)) return false;
  ++at_;
  return true;
}

bool Parser::take_all(std::string_view first, std::string_view second) {
  if (!peek().is(first) || !peek(1).is(second)) return false;
  at_ += 2;
  return true;
}

void Parser::expect(std::string_view word) {
  if (!take(word)) syntax_error();
}

Expr Parser::syntax_error() {
  const std::string_view text = typing_.request().sql;
  const std::string_view near = peek().written;
  const size_t characters = count_characters(text.substr(0, static_cast<size_t>(near.data() - text.data())));
  return typing_.fail({.sqlstate = "42601",
                       .message = near.empty() ? std::string("syntax error at end of input")
                                               : fmt::format("syntax error at or near \"{}\"", excerpt(near)),
                       .position = static_cast<int32_t>(characters + 1)});
}

bool Parser::at_name() const { return peek().is_name() && !peek().is_any_of(kReservedWords); }

std::string Parser::take_name() {
  if (!peek().is_name()) syntax_error();
  return next().text;
}

SqlName Parser::take_qualified_name() {
  SqlName name{take_name()};
  while (peek().is(".") && peek(1).is_name()) {
    ++at_;
    name.push_back(next().text);
  }
  return name;
}

std::vector<std::string> Parser::take_names() {
  std::vector<std::string> names;
  expect("(");
  do {
    names.push_back(take_name());
  } while (take(","));
  expect(")");
  return names;
}

bool Parser::starts_query(size_t index) const {
  if (!token(index).is("("))
    return token(index).is_any_of("select with table from") ||
           (token(index).is("values") && token(index + 1).is("("));
  return token(token(index).closing + 1).is_any_of("union intersect except order limit offset fetch )") &&
         starts_query(index + 1);
}

std::string Parser::explain_options() {
  bool analyze = take("analyze") || take("analyse");
  std::string format;
  take("verbose");
  if (peek().is("(") && !starts_query(at_ + 1)) {
    do {
      ++at_;
      const std::string option = take_name();
      const std::string value = peek().is_any_of(", )") ? "on" : to_lower(next().text);
      if (option == "analyze" || option == "analyse") analyze = lists_word("on true 1", value);
      if (option == "format" && value == "json") format = "FORMAT JSON";
      if (option == "format" && !lists_word("text json", value))
        typing_.unsupported("EXPLAIN in the format " + value);
    } while (peek().is(","));
    expect(")");
  }
  if (format.empty()) return analyze ? "EXPLAIN ANALYZE " : "EXPLAIN ";
  return fmt::format("EXPLAIN ({}{}) ", analyze ? "ANALYZE, " : "", format);
}

bool needs_text(const Expr& value) {
  return !value.type.reg.empty() || value.type.is_vector || value.form == Expr::Form::kRow ||
         value.type.oid == oid::kTimetz || value.type.oid == oid::kInterval ||
         (value.type.length > 0 && !value.type.is_list());
}

// Some values have digits or names that only their text shows, so the query returns that.
void Parser::finish(Query query, Translated& result) {
  for (Column& column : query.result.columns) {
    column.value = typing_.settle(std::move(column.value));
    if (typing_.volatiles().occur_in(column.value.sql)) column.may_show_text = false;
  }
  const auto is_special = [](const Column& column) { return needs_text(column.value); };
  const auto is_volatile = [&](const Column& column) {
    return is_special(column) && typing_.volatiles().occur_in(column.value.sql);
  };
  // Otherwise the query would compare the texts in place of the values, or draw other values for them.
  const bool is_last_step = query.has_list && std::ranges::none_of(query.result.columns, is_volatile) &&
                            !query.head.ends_with("DISTINCT ") && !query.tail.contains(" ORDER BY ALL");
  const bool is_wrapped = !is_last_step && std::ranges::any_of(query.result.columns, is_special);
  if (is_wrapped) query = selected_from(query);
  std::vector<OutputColumn> columns;
  for (Column& column : query.result.columns) {
    Expr& value = column.value;
    OutputColumn output{.name = value.label, .type = value.type, .origin = column.origin};
    if (value.type.is_vector)
      output.vector_type = pgwire::element_of(value.type.oid) == oid::kInt2 ? kInt2Vector : kOidVector;
    output.is_text = query.result.is_known && (is_last_step || is_wrapped) &&
                     (needs_text(value) || (!value.exact.empty() && column.may_show_text));
    if (output.is_text)
      value.sql =
          value.type.oid == oid::kInterval ? cast_sql(value.sql, "VARCHAR") : typing_.output_text(value);
    if (!value.type.reg.empty() || value.type.is_vector || value.form == Expr::Form::kRow)
      output.type = SqlType::of(oid::kText);
    columns.push_back(std::move(output));
  }
  result.sql += query.sql();
  typing_.volatiles().release(result.sql);
  if (query.result.is_known) result.columns = std::move(columns);
}

void Parser::statement(Translated& result) {
  // PostgreSQL has no such statements, so they are DuckDB's.
  if (peek().is_any_of("describe desc show summarize pivot unpivot")) {
    result.sql = typing_.request().sql;
    return;
  }
  result.is_plan = take("explain");
  if (result.is_plan) result.sql = explain_options();
  Query whole = query();
  if (peek().kind != Token::Kind::kEnd) syntax_error();
  finish(std::move(whole), result);
}

Translated translate(const TranslationInput& input) {
  for (std::set<size_t> marked;;) {
    const size_t known = marked.size();
    Translated result;
    Typing typing(input, result);
    Parser(typing, tokenize(input.request.sql, result.failure), marked).statement(result);
    std::ranges::replace_if(result.parameters, pgwire::is_untyped, oid::kText);
    if (marked.size() == known || typing.failed()) return result;
  }
}

}  // namespace strom::sql::postgres
