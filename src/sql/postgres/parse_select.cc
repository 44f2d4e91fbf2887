// SELECT and its clauses, except for FROM.
#include <algorithm>
#include <map>
#include <ranges>

#include <fmt/ranges.h>

#include "base/parse_integer.h"
#include "base/strings.h"
#include "sql/postgres/logical.h"
#include "sql/postgres/parser.h"

namespace strom::sql::postgres {

namespace {

// PostgreSQL expands such a set after DISTINCT ON, and DuckDB before it.
bool is_other_set(const Column& column, const std::vector<std::string>& keys) {
  const std::string& sql = column.value.sql;
  return (!column.value.list.empty() || (sql.contains("unnest(") && !sql.contains("SELECT "))) &&
         std::ranges::count(keys, column.value.sql) == 0;
}

// A set operation may still convert an item, so a number would then mean something else. An item that is a
// constant key is NULL in the grouping sets without it, which DuckDB sees only if both are the same cast.
std::string group_key(Typing& typing, Expr& key) {
  key = typing.settle(std::move(key));
  if (key.literal || key.is_sample || key.form == Expr::Form::kNull)
    key = labelled(expr(cast_sql(key.sql, key.type.storage), key.type), key.label);
  return key.sql;
}

void warn_of_text_keys(Typing& typing, const Relation& result, KeyUse use, std::string_view clause) {
  if (std::ranges::any_of(result.columns, [use](const Column& column) { return has_key(column.value, use); }))
    typing.warn(fmt::format("{} compares the texts of values whose type has another comparison", clause));
}

// DISTINCT takes some values by their keys.
void make_distinct(Typing& typing, Query& query) {
  query.is_distinct = true;
  std::vector<std::string> keys;
  bool has_keys = false;
  bool has_set = false;
  for (const Column& column : query.result.columns) {
    const std::string key = value_key(typing, column.value, KeyUse::kEquality);
    keys.push_back(key != column.value.sql ? key : std::to_string(keys.size() + 1));
    has_keys = has_keys || key != column.value.sql;
    has_set = has_set || is_other_set(column, {});
  }
  if (has_set || !query.result.is_known)
    warn_of_text_keys(typing, query.result, KeyUse::kEquality, "this DISTINCT");
  query.head += has_keys && !has_set && query.result.is_known
                    ? fmt::format("DISTINCT ON ({}) ", fmt::join(keys, ", "))
                    : "DISTINCT ";
}

}  // namespace

bool Parser::star_item(Relation& result) {
  size_t star = at_;
  while (token(star).is_name() && token(star + 1).is(".")) star += 2;
  if (!token(star).is("*")) return false;
  const std::string table = star > at_ ? token(star - 2).text : "";
  at_ = star + 1;
  const std::vector<std::string> excluded = !take("exclude") ? std::vector<std::string>()
                                            : peek().is("(") ? take_names()
                                                             : std::vector{take_name()};
  const auto named = std::ranges::find_if(
      scope_->sources, [&](const Relation& source) { return equal_ignoring_case(source.name, table); });
  const Relation* source = table.empty()                    ? &scope_->visible
                           : named != scope_->sources.end() ? &*named
                                                            : nullptr;
  if (scope_->sources.empty() && table.empty())
    typing_.fail("42601", "SELECT * with no tables specified is not valid");
  if (source == nullptr || !source->is_known) {
    std::vector<std::string> names;
    std::ranges::transform(excluded, std::back_inserter(names),
                           [](const std::string& name) { return quoted_name(name); });
    const std::string sql =
        fmt::format("{}*{}", table.empty() ? "" : quoted_name(table) + ".",
                    names.empty() ? "" : fmt::format(" EXCLUDE ({})", fmt::join(names, ", ")));
    result.columns.push_back({labelled(expr(sql, oid::kUnspecified), "")});
    result.is_known = false;
    return true;
  }
  for (const std::string& name : excluded) {
    if (!names_.find_column(source->columns, name))
      typing_.fail("42703", fmt::format("column \"{}\" does not exist", name));
  }
  for (const Column& column : source->columns) {
    const auto is_own = [&](const std::string& name) {
      return equal_ignoring_case(name, column.value.label);
    };
    if (std::ranges::none_of(excluded, is_own))
      names_.represent(result.columns.emplace_back(Column{column.value}).value);
  }
  return true;
}

void Parser::select_item(Relation& result) {
  if (star_item(result)) return;
  const size_t aggregates = aggregates_;
  const size_t position = at_;
  Column column{.value = expression(), .position = position};
  column.has_aggregate = aggregates_ != aggregates;
  if (take("as") || at_name()) column.value = labelled(std::move(column.value), take_name());
  result.columns.push_back(std::move(column));
}

// Takes a number or a bare name that stands for an item of the select list.
std::optional<size_t> Parser::take_output(const Relation& result, bool is_grouping) {
  const Token& first = peek();
  const bool is_whole = peek(1).kind == Token::Kind::kEnd || peek(1).is_any_of(kAfterSelectList) ||
                        peek(1).is_any_of(", asc desc nulls using");
  if (!is_whole || !result.is_known) return std::nullopt;
  std::optional<size_t> index;
  if (first.kind == Token::Kind::kNumber) {
    index = parse_integer<size_t>(first.text, 1, result.columns.size());
    if (!index)
      typing_.fail("42P10", fmt::format("{} BY position {} is not in select list",
                                        is_grouping ? "GROUP" : "ORDER", first.text));
    if (index) --*index;
  } else if (at_name() && !(is_grouping && names_.find_column(scope_->visible.columns, first.text))) {
    for (const bool exactly : {true, false}) {
      for (size_t i = 0; i < result.columns.size() && !index; ++i) {
        const std::string& label = result.columns[i].value.label;
        if (exactly ? label == first.text : equal_ignoring_case(label, first.text)) index = i;
      }
      // An input column of this very name takes precedence over a label in another case.
      if (index || names_.find_column(scope_->visible.columns, first.text)) break;
    }
  }
  if (index) ++at_;
  return index;
}

std::string Parser::group_item(Relation& result, GroupKeys& keys) {
  const Nested nested(*this);
  std::string opening;
  if (take_all("grouping", "sets")) opening = "GROUPING SETS ";
  if (peek().is_any_of("rollup cube") && peek(1).is("(")) opening = to_upper(next().text);
  const Token& after = token(peek().closing + 1);
  const bool is_list =
      peek().is("(") && !at_subquery() &&
      (after.kind == Token::Kind::kEnd || after.is(",") || after.is_any_of(kAfterSelectList));
  if (!opening.empty() || is_list) {
    std::vector<std::string> items;
    const size_t before = keys.values.size();
    keys.has_sets = keys.has_sets || !opening.empty();
    expect("(");
    while (!peek().is(")") && (items.empty() || take(","))) items.push_back(group_item(result, keys));
    expect(")");
    if (!opening.empty()) keys.values.resize(before);
    return opening.empty() && items.size() == 1 ? items.front()
                                                : fmt::format("{}({})", opening, fmt::join(items, ", "));
  }
  const size_t position = at_;
  const std::optional<size_t> index = take_output(result, true);
  keys.positions.push_back(index ? result.columns[*index].position : position);
  Expr key = index ? Expr() : expression();
  const auto is_key = [&](const Column& own) {
    return own.value.sql == key.sql && own.value.parameter == key.parameter &&
           has_key(own.value, KeyUse::kEquality) == has_key(key, KeyUse::kEquality);
  };
  const auto item = index ? result.columns.begin() + static_cast<ptrdiff_t>(*index)
                          : std::ranges::find_if(result.columns, is_key);
  Expr& value = item != result.columns.end() ? item->value : key;
  keys.values.push_back(group_key(typing_, value));
  keys.all.push_back(keys.values.back());
  std::string sql = value_key(typing_, value, KeyUse::kEquality);
  // The key is NULL in the grouping sets without it.
  const std::string one = fmt::format("min({})", value.sql);
  if (sql != value.sql)
    keys.keyed.emplace_back(
        value.sql, keys.has_sets ? fmt::format("CASE WHEN {} IS NOT NULL THEN {} END", sql, one) : one);
  return sql;
}

// `result` is null within a call. An item of the select list is repeated, because the list may later hold its
// text. With `computes`, a window's frame adds an offset to the value.
std::string Parser::sort_list(const Relation* result, bool ordinals, bool computes) {
  std::string sql;
  do {
    if (!sql.empty()) sql += ", ";
    const std::optional<size_t> index = result != nullptr ? take_output(*result, false) : std::nullopt;
    if (result != nullptr && !index && take("all")) {
      sql += "ALL";
      warn_of_text_keys(typing_, *result, KeyUse::kSorting, "ORDER BY ALL");
    } else if (result != nullptr && !index && !result->is_known && peek().kind == Token::Kind::kNumber) {
      sql += next().text;
    } else {
      Expr value = index ? result->columns[*index].value : typing_.settle(expression());
      if (computes) value = typed(typing_, std::move(value));
      const bool is_shown = !value.exact.empty() || needs_text(value);
      if (has_key(value, KeyUse::kSorting) && !ordinals && !value.literal) {
        sql += value_key(typing_, value, KeyUse::kSorting);
      } else if (index && (ordinals || !is_shown)) {
        sql += std::to_string(*index + 1);
      } else {
        sql += value.literal || value.is_sample ? cast_sql(value.sql, value.type.storage) : value.sql;
      }
    }
    const bool descending = take("desc") || take_all("using", ">");
    if (!descending && !take("asc")) take_all("using", "<");
    const bool nulls_first = take_all("nulls", "first") || (!take_all("nulls", "last") && descending);
    sql.append(descending ? " DESC" : "").append(nulls_first ? " NULLS FIRST" : "");
  } while (take(","));
  return sql;
}

std::string Parser::window_definition() {
  constexpr std::string_view kFrameWords =
      "rows range groups between and unbounded preceding following current row exclude group ties no others";
  std::string sql = "(";
  bool has_range = false;
  bool has_offset = false;
  for (size_t i = at_ + 1; i < peek().closing; i = token(i).is("(") ? token(i).closing + 1 : i + 1) {
    has_range = has_range || token(i).is("range");
    has_offset = has_offset || (token(i).is_any_of("preceding following") && !token(i - 1).is("unbounded"));
  }
  expect("(");
  if (at_name() && !peek().is_any_of("partition rows range groups")) sql += quoted_name(next().text);
  if (take_all("partition", "by")) {
    std::vector<Expr> keys = expressions();
    for (Expr& key : keys) key.sql = value_key(typing_, key, KeyUse::kEquality);
    sql += " PARTITION BY " + joined_sql(keys);
  }
  if (take_all("order", "by")) sql += " ORDER BY " + sort_list(nullptr, false, has_range && has_offset);
  const bool is_range = peek().is("range");
  const bool has_frame = is_range || peek().is_any_of("rows groups");
  while (has_frame && !peek().is(")") && !typing_.failed()) {
    sql += " ";
    sql += peek().is_any_of(kFrameWords)
               ? next().text
               : typing_.coerce(expression(kOther), SqlType::of(is_range ? oid::kInterval : oid::kInt8)).sql;
  }
  expect(")");
  return sql + ")";
}

std::string Parser::group_clause(Relation& result, GroupKeys& keys) {
  if (!take_all("group", "by")) return "";
  std::vector<std::string> items;
  if (peek().is("distinct")) typing_.unsupported("GROUP BY DISTINCT");
  do {
    items.push_back(items.empty() && take("all") ? "ALL" : group_item(result, keys));
  } while (take(","));
  if (items.front() == "ALL") warn_of_text_keys(typing_, result, KeyUse::kEquality, "GROUP BY ALL");
  for (Column& column : result.columns) column.may_show_text = column.has_aggregate;
  return fmt::format(" GROUP BY {}", fmt::join(items, ", "));
}

std::string Parser::later_clauses() {
  std::string sql;
  if (take("having")) sql += " HAVING " + condition().sql;
  for (bool first = true; take(first ? "window" : ","); first = false) {
    sql.append(first ? " WINDOW " : ", ").append(quoted_name(take_name())).append(" AS ");
    expect("as");
    sql += window_definition();
  }
  if (take("qualify")) sql += " QUALIFY " + condition().sql;
  return sql;
}

void Parser::distinct_keys(Query& query, size_t first) {
  at_ = first;
  if (!peek().is("(")) syntax_error();
  std::vector<std::string> values;
  std::vector<std::string> keys;
  do {
    ++at_;
    const std::optional<size_t> index = take_output(query.result, false);
    const Expr value = index ? query.result.columns[*index].value : typing_.settle(expression());
    values.push_back(value.sql);
    keys.push_back(value_key(typing_, value, KeyUse::kEquality));
  } while (peek().is(","));
  expect(")");
  if (std::ranges::any_of(query.result.columns,
                          [&](const Column& column) { return is_other_set(column, values); }))
    typing_.unsupported("DISTINCT ON beside a set-returning function");
  query.head += fmt::format("DISTINCT ON ({}) ", fmt::join(keys, ", "));
}

// Reads what follows SELECT in these tokens, and then returns to the present one.
void Parser::select_list(Query& query, size_t first, size_t end) {
  const size_t resumed = std::exchange(at_, first);
  const size_t keys = take_all("distinct", "on") ? std::exchange(at_, peek().closing + 1) : 0;
  const bool is_distinct = keys == 0 && !take("all") && take("distinct");
  query.head = "SELECT ";
  query.result = {};
  if (at_ == end && scope_->parent == nullptr) typing_.unsupported("SELECT without columns");
  if (at_ == end) query.result.columns.push_back({typing_.constant("1", oid::kInt4)});
  for (bool more = at_ != end; more; more = take(",")) select_item(query.result);
  if (at_ != end) syntax_error();
  if (keys != 0) distinct_keys(query, keys);
  if (is_distinct) make_distinct(typing_, query);
  at_ = resumed;
}

// An item such as length(c) beside c has a value in the grouping sets without c. It is read again to learn
// its SQL with the representative of c, which then stands for the item.
void Parser::represent_compound_groups(const GroupKeys& keys) {
  const size_t resumed = at_;
  std::multimap<size_t, size_t> by_size;  // An item precedes those that contain it.
  for (size_t i = 0; i < keys.all.size(); ++i) {
    const auto is_part = [&](const auto& entry) {
      return keys.all[i] != entry.first && to_lower(keys.all[i]).contains(to_lower(entry.first));
    };
    if (keys.positions[i] != 0 && std::ranges::any_of(keys.keyed, is_part))
      by_size.emplace(keys.all[i].size(), i);
  }
  for (const size_t i : by_size | std::views::values) {
    at_ = keys.positions[i];
    Expr own = expr(keys.all[i], SqlType());
    names_.represent(own);
    if (std::string again = expression().sql; again != own.sql)
      scope_->grouped.emplace_back(std::move(again), own.sql);
  }
  at_ = resumed;
}

// A group has only the key of some values, so the select list is read again with a representative of each.
void Parser::represent_groups(Query& query, const GroupKeys& keys, size_t first, size_t end) {
  constexpr size_t kMaxRepeatedLists = 1000;
  if (++repeated_lists_ > kMaxRepeatedLists)
    typing_.fail("54001", "the statement has too many nested groupings");
  scope_->grouped = keys.keyed;
  if (keys.has_sets) represent_compound_groups(keys);
  const std::vector<Column> before = query.result.columns;
  if (first != 0) select_list(query, first, end);
  for (size_t i = 0; i < std::min(before.size(), query.result.columns.size()); ++i) {
    Column& column = query.result.columns[i];
    if (std::ranges::count(keys.all, before[i].value.sql) > 0 || first == 0) column = before[i];
    names_.represent(column.value);
    column.may_show_text = before[i].may_show_text;
  }
}

// ORDER BY and LIMIT belong to a SELECT that is alone, and otherwise to the set operation.
Query Parser::select(bool is_alone) {
  NameScope scope{.parent = scope_};
  NameScope* const outer = std::exchange(scope_, &scope);
  const bool was_in_filter = std::exchange(in_filter_, false);
  Query query;
  size_t list = 0;
  size_t list_end = 0;
  const bool starts_with_from = take("from") || take("table");
  if (starts_with_from) query.tail = " FROM " + from_list();
  if (starts_with_from && !peek().is("select")) {
    query.result = scope.visible;
    if (!scope.visible.is_known) query.result.columns = {{labelled(expr("*", oid::kUnspecified), "")}};
  } else {
    expect("select");
    list = at_;
    at_ = list_end = find_from();
    if (peek().is("into"))
      typing_.fail("25006",
                   "cannot execute SELECT INTO: the PostgreSQL port is read-only; use CREATE TABLE ... AS in "
                   "`strom sql --write`");
    if (!starts_with_from && take("from")) query.tail = " FROM " + from_list();
    scope.outputs = &query.result.columns;
    select_list(query, list, list_end);
  }
  std::string clauses = std::move(query.tail);
  if (take("where")) clauses += " WHERE " + filter();
  GroupKeys groups;
  clauses += group_clause(query.result, groups);
  // A primary key is unique under its collation, so its rows' columns can be grouped as they are.
  std::erase_if(groups.keyed, [&](const auto& entry) {
    return std::ranges::count(groups.values, entry.first) > 0 &&
           names_.is_dependent(groups.values, entry.first);
  });
  if (!groups.keyed.empty()) represent_groups(query, groups, list, list_end);
  query.tail = later_clauses();
  if (is_alone) order_and_limit(query);
  query.tail = clauses + names_.dependent_columns(groups.values, query) + query.tail;
  if (outer == nullptr) names_.find_origins(query.result);
  scope_ = outer;
  in_filter_ = was_in_filter;
  return query;
}

}  // namespace strom::sql::postgres
