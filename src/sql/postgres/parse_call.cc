// Calls, including those that have words between their arguments.
#include <algorithm>

#include "base/parse_integer.h"
#include "sql/postgres/logical.h"
#include "sql/postgres/parser.h"

namespace strom::sql::postgres {

namespace {

// PostgreSQL makes text of the citext in string_agg, and then sorts by that text if ORDER BY repeats the
// argument.
void take_citext_as_text(Typing& typing, Call& call) {
  const Expr text = without_citext(call.arguments[0]);
  if (text.type.logical == call.arguments[0].type.logical) return;
  const std::string key = " " + value_key(typing, std::exchange(call.arguments[0], text), KeyUse::kSorting);
  for (size_t at = call.order.find(key); at != std::string::npos; at = call.order.find(key, at + 1)) {
    const std::string_view before = std::string_view(call.order).substr(0, at);
    const std::string_view after = std::string_view(call.order).substr(at + key.size());
    if ((before == " ORDER BY" || before.ends_with(',')) &&
        (after.empty() || after.starts_with(',') || after.starts_with(" DESC") ||
         after.starts_with(" NULLS")))
      call.order.replace(at, key.size(), " " + text.sql);
  }
}

void settle_order(Typing& typing, Call& call) {
  if (call.name == "string_agg" && !call.arguments.empty()) take_citext_as_text(typing, call);
  // PostgreSQL sorts the values to find the distinct ones, and users rely on that order.
  if (call.is_distinct && call.order.empty() && !call.arguments.empty() && !call.arguments.front().literal &&
      call.arguments.front().form == Expr::Form::kScalar &&
      lists_word("array_agg string_agg json_agg jsonb_agg", call.name))
    call.order = " ORDER BY " + value_key(typing, call.arguments.front(), KeyUse::kSorting);
}

}  // namespace

Expr Parser::argument(Call& call) {
  if (peek().is_name() && peek(1).is_any_of("=> :=")) {
    call.argument_names.resize(call.arguments.size());
    call.argument_names.push_back(next().text);
    ++at_;
  }
  if (peek().is("variadic")) return typing_.unsupported("VARIADIC");
  if (!peek().is("lambda") || !peek(1).is_name()) return expression();
  // DuckDB's list functions take `lambda x, y: expression`.
  NameScope scope{.parent = scope_};
  std::vector<Expr> names;
  do {
    ++at_;
    const std::string name = take_name();
    names.push_back(labelled(expr(quoted_name(name), oid::kUnspecified), name));
    if (names.size() == 1 && !call.arguments.empty())
      names.back().type = call.arguments.front().type.element();
    scope.visible.columns.push_back({names.back()});
  } while (peek().is(","));
  expect(":");
  NameScope* const outer = std::exchange(scope_, &scope);
  const Expr body = expression();
  scope_ = outer;
  return expr(fmt::format("lambda {}: {}", joined_sql(names), body.sql), oid::kUnspecified);
}

Call Parser::call_arguments(const std::string& name) {
  Call call{name};
  expect("(");
  call.is_distinct = take("distinct");
  take("all");
  if (name == "count" && take("*")) {
    call.arguments.push_back(expr("*", oid::kInt4));
  } else if (!peek().is(")")) {
    do {
      Expr value = argument(call);
      call.arguments.push_back(std::move(value));
    } while (take(","));
  }
  if (!call.argument_names.empty()) call.argument_names.resize(call.arguments.size());
  if (take_all("order", "by")) call.order = " ORDER BY " + sort_list(nullptr, false);
  if (take_all("ignore", "nulls")) call.order += " IGNORE NULLS";
  expect(")");
  return call;
}

void Parser::call_modifiers(Call& call) {
  if (take_all("within", "group")) {
    for (const std::string_view word : {"(", "order", "by"}) expect(word);
    call.within = expression();
    call.is_descending = take("desc");
    take("asc");
    if (!take_all("nulls", "first")) take_all("nulls", "last");
    expect(")");
  }
  if (take_all("filter", "(")) {
    expect("where");
    call.suffix = fmt::format(" FILTER (WHERE {})", condition().sql);
    expect(")");
  }
  if (take("over"))
    call.suffix += " OVER " + (peek().is("(") ? window_definition() : quoted_name(take_name()));
}

// Reads `[LEADING | TRAILING | BOTH] [characters] [FROM] text [, characters]`.
Call Parser::trim_arguments() {
  Call call{take("leading") ? "ltrim" : take("trailing") ? "rtrim" : "btrim"};
  take("both");
  if (!peek().is("from")) call.arguments = expressions();
  if (!take("from")) return call;
  std::vector<Expr> after = expressions();
  call.arguments.insert(call.arguments.begin(), after.begin(), after.end());
  return call;
}

std::optional<Expr> Parser::special_call(const std::string& name) {
  if (!lists_word("cast try_cast extract position substring overlay trim", name)) return std::nullopt;
  expect("(");
  Call call{name};
  if (name.ends_with("cast")) {
    Expr value = expression();
    expect("as");
    const TypeName type = type_name();
    expect(")");
    if (name == "cast") return cast_as(typing_, std::move(value), type);
    return expr(fmt::format("TRY_CAST({} AS {})", typing_.settle(std::move(value)).sql, type.type.storage),
                type.type);
  }
  if (name == "trim") {
    call = trim_arguments();
  } else if (name == "extract") {
    call.arguments.push_back(Typing::string_constant(next().text));
    expect("from");
    call.arguments.push_back(expression());
  } else if (name == "position") {
    Expr part = expression(kOther);
    expect("in");
    call = {"strpos", {without_citext(expression(kOther)), std::move(part)}};
  } else {
    call.arguments = expressions();
    if (take("placing")) call.arguments.push_back(expression());
    if (take("from")) call.arguments.push_back(expression());
    if (peek().is("for") && call.arguments.size() == 1)
      call.arguments.push_back(typing_.constant("1", oid::kInt4));
    if (take("for")) call.arguments.push_back(expression());
  }
  expect(")");
  const std::string label = name == "trim" ? call.name : name;
  return labelled(call_function(typing_, {call.name}, call), label);
}

Expr Parser::call(const SqlName& name) {
  if (name.size() == 1) {
    if (std::optional<Expr> special = special_call(name.front())) return *std::move(special);
  }
  size_t after = peek().closing + 1;
  if (token(after).is("filter")) after = token(after + 1).closing + 1;
  const bool aggregates =
      scope_ != nullptr && !token(after).is("over") &&
      (is_aggregate(name.back()) || lists_word("grouping mode median list first last any_value arg_min "
                                               "arg_max min_by max_by approx_count_distinct",
                                               name.back()));
  const bool was_in_aggregate = aggregates && std::exchange(scope_->in_aggregate, true);
  Call call = call_arguments(name.back());
  call_modifiers(call);
  if (aggregates) scope_->in_aggregate = was_in_aggregate;
  if (!call.suffix.contains(" OVER ") && is_aggregate(call.name)) ++aggregates_;
  settle_order(typing_, call);
  // ADBC lists a key's columns without ORDER BY, because PostgreSQL's plan keeps the order of conkey.
  if (call.name == "array_agg" && call.order.empty() && !call.is_distinct && call.suffix.empty() && scope_) {
    const std::vector<Column>& all = scope_->visible.columns;
    const auto label = [](const Column& column) -> const std::string& { return column.value.label; };
    const auto key = std::ranges::find(all, "conkey", label);
    const auto number = std::ranges::find(all, "attnum", label);
    if (key != all.end() && number != all.end() && key->value.type.storage == "SMALLINT[]" &&
        number->value.type.is_integer())
      call.order = fmt::format(" ORDER BY list_position({0}, {1}), {1}", key->value.sql, number->value.sql);
  }
  if (call.arguments.size() != 1 || name.size() != 1) return call_function(typing_, name, std::move(call));
  // The name of a type is also that of a cast, and the current time may have a precision.
  for (const pgwire::ScalarType& type : pgwire::scalar_types()) {
    if (type.name == call.name)
      return labelled(typing_.convert(std::move(call.arguments.front()), type.oid), call.name);
  }
  if (!lists_word("current_timestamp localtimestamp localtime current_time", call.name))
    return call_function(typing_, name, std::move(call));
  const Expr now = call_function(typing_, name, {call.name});
  return cast_as(typing_, now,
                 {now.type, call.name, parse_integer<int>(call.arguments.front().literal.value_or(""))});
}

}  // namespace strom::sql::postgres
