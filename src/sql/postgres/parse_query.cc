// WITH, set operations, VALUES, ORDER BY and LIMIT.
#include <algorithm>

#include <fmt/ranges.h>

#include "sql/postgres/logical.h"
#include "sql/postgres/parser.h"

namespace strom::sql::postgres {

namespace {

constexpr std::string_view kSetOperators = "union intersect except";

void rename_columns(Relation& relation, const std::vector<std::string>& names) {
  for (size_t i = 0; i < names.size() && i < relation.columns.size(); ++i)
    relation.columns[i].value.label = names[i];
}

// Joins two queries with these columns by a set operator that compares their keys.
std::string keyed_operation(Typing& typing, const std::vector<Column>& columns, const std::string& left,
                            const std::string& name, const std::string& right) {
  if (name == "UNION ALL") return fmt::format("({}) UNION ALL ({})", left, right);
  const std::string names = fmt::to_string(fmt::join(distinct_sql_names(columns), ", "));
  const auto keys_under = [&](const std::string& alias) {
    std::vector<std::string> keys;
    for (const Column& column : columns_under(alias, columns, false))
      keys.push_back(value_key(typing, column.value, KeyUse::kEquality));
    return keys;
  };
  const std::vector<std::string> own = keys_under("strom_left");
  if (name == "UNION")
    return fmt::format("SELECT DISTINCT ON ({}) * FROM (({}) UNION ALL ({})) AS strom_left({})",
                       fmt::join(own, ", "), left, right, names);
  // With ALL, the n-th copy of a row meets the n-th copy on the other side.
  const auto numbered = [&](const std::string& sql) {
    return fmt::format(
        "(SELECT *, row_number() OVER (PARTITION BY {}) AS strom_copy FROM ({}) AS strom_left({}))",
        fmt::join(own, ", "), sql, names);
  };
  const std::vector<std::string> others = keys_under("strom_right");
  std::string condition = "strom_left.strom_copy = strom_right.strom_copy";
  for (size_t i = 0; i < own.size(); ++i)
    condition += fmt::format(" AND {} IS NOT DISTINCT FROM {}", own[i], others[i]);
  return fmt::format("SELECT {} FROM {} AS strom_left {} JOIN {} AS strom_right ON {}{}", names,
                     numbered(left), name.starts_with("EXCEPT") ? "ANTI" : "SEMI", numbered(right), condition,
                     name.ends_with("ALL") ? "" : " WHERE strom_left.strom_copy = 1");
}

// INTERSECT binds more tightly than the other operators.
std::string keyed_operations(Typing& typing, const std::vector<Column>& columns,
                             std::vector<std::string> operands, std::vector<std::string> operators) {
  while (!operators.empty() && operands.front().size() <= kMaxTranslationBytes) {
    auto next = std::ranges::find_if(operators,
                                     [](const std::string& name) { return name.starts_with("INTERSECT"); });
    if (next == operators.end()) next = operators.begin();
    const auto left = operands.begin() + (next - operators.begin());
    *left = keyed_operation(typing, columns, *left, *next, *(left + 1));
    operands.erase(left + 1);
    operators.erase(next);
  }
  if (!operators.empty()) typing.fail("54001", "the statement has too many set operations");
  return operands.front();
}

Query joined_operands(Typing& typing, std::vector<Query> operands, std::vector<std::string> operators,
                      bool is_known, bool is_recursive) {
  if (typing.failed()) return {};
  for (Query& operand : operands) {
    for (Column& column : operand.result.columns) {
      if (!is_known && column.value.parameter != 0) column.value = typing.settle(std::move(column.value));
    }
  }
  Query whole{.head = "", .result = {.is_known = is_known}, .has_list = false};
  for (size_t i = 0; is_known && i < operands.front().result.columns.size(); ++i) {
    std::vector<Expr> values;
    values.reserve(operands.size());
    for (const Query& operand : operands) values.push_back(operand.result.columns[i].value);
    // A recursive term has read the columns with the types of the first operand.
    const SqlType& first = values.front().type;
    for (size_t k = 1; is_recursive && first.logical == nullptr && !first.is_text() && k < values.size(); ++k)
      values[k] = typed(typing, std::move(values[k]));
    const SqlType type = typing.unify(values);
    whole.result.columns.push_back({labelled(expr("", type), values.front().label)});
    for (size_t k = 0; k < operands.size(); ++k) operands[k].result.columns[i].value = std::move(values[k]);
  }
  const bool has_keys =
      std::ranges::any_of(whole.result.columns,
                          [](const Column& column) { return has_key(column.value, KeyUse::kEquality); }) &&
      std::ranges::count(operators, "UNION ALL") < std::ssize(operators);
  if (has_keys && is_recursive)
    typing.warn("a recursive UNION compares the texts of values whose type has another comparison");
  if (has_keys && !is_recursive) {
    std::vector<std::string> texts;
    std::ranges::transform(operands, std::back_inserter(texts), &Query::sql);
    whole.head = keyed_operations(typing, whole.result.columns, std::move(texts), std::move(operators));
    return whole;
  }
  for (size_t k = 0; k < operands.size(); ++k)
    whole.head += fmt::format("{}({})", k > 0 ? " " + operators[k - 1] + " " : "", operands[k].sql());
  return whole;
}

// In a WITH RECURSIVE list, DuckDB takes every UNION for a recursive one.
std::string without_recursion(const Query& body) {
  return body.has_list ? body.sql() : fmt::format("SELECT * FROM ({})", body.sql());
}

// Whether the name stands where a table could, within the bracket at `open`.
bool may_read_table(const std::vector<Token>& tokens, size_t open, const std::string& name) {
  for (size_t i = open + 1; i < tokens[open].closing; ++i) {
    if (tokens[i].is_name() && tokens[i].text == name && tokens[i - 1].is_any_of("from join table only , ("))
      return true;
  }
  return false;
}

// Whether a column that these operands compare by a key has no logical type in the next one.
bool takes_key_away(const std::vector<Query>& operands, const std::vector<std::string>& operators,
                    const Query& next) {
  if (std::ranges::count(operators, "UNION ALL") == std::ssize(operators)) return false;
  const std::vector<Column>& columns = next.result.columns;
  for (size_t i = 0; i < columns.size(); ++i) {
    const auto has_own_key = [i](const Query& one) {
      return i < one.result.columns.size() && has_key(one.result.columns[i].value, KeyUse::kEquality);
    };
    const SqlType& type = columns[i].value.type;
    if (!is_compared_by_key(type) && !type.is_unknown() && std::ranges::any_of(operands, has_own_key))
      return true;
  }
  return false;
}

}  // namespace

std::vector<std::string> distinct_sql_names(const std::vector<Column>& columns) {
  std::vector<std::string> names;
  names.reserve(columns.size());
  for (const Column& column : columns) names.push_back(column.value.label);
  names = distinct_names(std::move(names));
  for (std::string& name : names) name = quoted_name(name);
  return names;
}

std::vector<Column> columns_under(const std::string& alias, const std::vector<Column>& columns,
                                  bool is_table) {
  const std::vector<std::string> names = distinct_sql_names(columns);
  const std::string table = quoted_name(alias);
  std::vector<Column> seen;
  seen.reserve(columns.size());
  for (size_t i = 0; i < columns.size(); ++i) {
    const Expr& value = columns[i].value;
    seen.push_back({labelled(expr(table + "." + names[i], value.type), value.label), is_table ? table : ""});
  }
  return seen;
}

std::string Query::sql() const {
  std::string text = head;
  const std::vector<std::string> names = distinct_sql_names(result.columns);
  for (size_t i = 0; has_list && i < names.size(); ++i) {
    // An item without a label is a star that DuckDB expands.
    const Expr& value = result.columns[i].value;
    text.append(i > 0 ? ", " : "").append(value.sql).append(value.label.empty() ? "" : " AS " + names[i]);
  }
  return text + tail;
}

Query Parser::selected_from(const Query& query) {
  const std::string alias = typing_.new_name();
  Query outer{.tail = fmt::format(" FROM ({}) AS {}", query.sql(), alias)};
  outer.result = {alias, columns_under(alias, query.result.columns, false), query.result.is_known};
  if (!query.result.is_known) outer.result.columns = {{labelled(expr("*", oid::kUnspecified), "")}};
  return outer;
}

std::string Parser::common_table(bool is_recursive) {
  const std::string name = take_name();
  const std::vector<std::string> names = peek().is("(") ? take_names() : std::vector<std::string>();
  expect("as");
  const char* storage = take_all("not", "materialized") ? "NOT MATERIALIZED "
                        : take("materialized")          ? "MATERIALIZED "
                                                        : "";
  const bool reads_itself = is_recursive && peek().is("(") && may_read_table(tokens_, at_, name);
  if (reads_itself) {
    // Until its first operand has been read, the columns are only the given names.
    Relation self{name, {}, false};
    for (const std::string& own : names) self.columns.push_back({labelled({}, own)});
    common_tables_.push_back(std::move(self));
    recursive_body_ = at_ + 1;
  }
  Query body = subquery();
  if (reads_itself) common_tables_.pop_back();
  rename_columns(body.result, names);
  std::vector<std::string> sql_names = distinct_sql_names(body.result.columns);
  if (!body.result.is_known) {
    sql_names = names;
    for (std::string& own : sql_names) own = quoted_name(own);
  }
  common_tables_.push_back({name, body.result.columns, body.result.is_known});
  return fmt::format("{}{} AS {}({})", quoted_name(name),
                     sql_names.empty() ? "" : fmt::format("({})", fmt::join(sql_names, ", ")), storage,
                     is_recursive && !reads_itself ? without_recursion(body) : body.sql());
}

std::string Parser::with_clause() {
  if (!take("with")) return "";
  const bool is_recursive = take("recursive");
  std::string sql = (is_recursive ? "WITH RECURSIVE " : "WITH ") + common_table(is_recursive);
  while (take(",")) sql += ", " + common_table(is_recursive);
  return sql + " ";
}

Query Parser::values_list() {
  std::vector<std::vector<Expr>> columns;
  size_t rows = 0;
  do {
    expect("(");
    std::vector<Expr> row = expressions();
    expect(")");
    if (rows++ == 0) columns.resize(row.size());
    if (row.size() != columns.size()) typing_.fail("42601", "VALUES lists must all be the same length");
    if (typing_.failed()) return {};
    for (size_t i = 0; i < row.size(); ++i) columns[i].push_back(std::move(row[i]));
  } while (take(","));
  std::vector<Column> described;
  described.reserve(columns.size());
  for (std::vector<Expr>& values : columns)
    described.push_back(
        {labelled(expr("", typing_.unify(values)), fmt::format("column{}", described.size() + 1))});
  std::string sql;
  for (size_t row = 0; row < rows; ++row) {
    sql += row == 0 ? "(" : "), (";
    for (size_t i = 0; i < columns.size(); ++i) sql.append(i > 0 ? ", " : "").append(columns[i][row].sql);
  }
  const std::string alias = typing_.new_name();
  return {.result = {alias, columns_under(alias, described, false)},
          .tail = fmt::format(" FROM (VALUES {})) AS {}({})", sql, alias,
                              fmt::join(distinct_sql_names(described), ", "))};
}

Query Parser::set_operand(bool is_alone) {
  if (take("values")) return values_list();
  if (peek().is_any_of("insert update delete merge"))
    typing_.fail("25006", fmt::format("cannot execute {}: the PostgreSQL port is read-only; write with "
                                      "`strom sql --write`, the HTTP API or a Fluss client",
                                      to_upper(peek().text)));
  if (!take("(")) return select(is_alone);
  Query inner = query();
  expect(")");
  if (inner.has_list && !peek().is_any_of("order limit offset fetch")) return inner;
  for (Column& column : inner.result.columns) column.value = typing_.settle(std::move(column.value));
  return selected_from(inner);
}

Query Parser::set_operation(Query first, bool is_recursive) {
  std::vector<Query> operands{std::move(first)};
  std::vector<std::string> operators;
  bool is_known = operands.front().result.is_known;
  while (peek().is_any_of(kSetOperators)) {
    std::string name = to_upper(next().text);
    name += take("all") ? " ALL" : "";
    take("distinct");
    if (take_all("by", "name")) name += " BY NAME";
    Query operand = set_operand(false);
    // The operations so far compare by the types of their own operands.
    if (is_known && !is_recursive && !name.starts_with("INTERSECT") &&
        takes_key_away(operands, operators, operand))
      operands = {selected_from(
          joined_operands(typing_, std::move(operands), std::exchange(operators, {}), true, false))};
    operands.push_back(std::move(operand));
    is_known = is_known && operands.back().result.is_known && !name.ends_with("NAME");
    if (is_known && operands.back().result.columns.size() != operands.front().result.columns.size())
      typing_.fail("42601", fmt::format("each {} query must have the same number of columns", name));
    operators.push_back(std::move(name));
  }
  return joined_operands(typing_, std::move(operands), std::move(operators), is_known, is_recursive);
}

std::string Parser::limit_clause() {
  std::string limit;
  std::string offset;
  const auto count = [&] { return typing_.convert(expression(), oid::kInt8).sql; };
  while (true) {
    if (take("limit")) {
      limit = take("all") ? "" : " LIMIT " + count();
    } else if (take("offset")) {
      offset = " OFFSET " + count();
      if (!take("rows")) take("row");
    } else if (take_all("fetch", "first") || take_all("fetch", "next")) {
      limit = " LIMIT " + (peek().is_any_of("row rows") ? "1" : count());
      if (!take("rows")) expect("row");
      if (peek().is("with")) typing_.unsupported("FETCH FIRST … WITH TIES");
      expect("only");
    } else {
      break;
    }
  }
  if (peek().is("for")) typing_.fail("25006", "cannot lock rows with FOR: the PostgreSQL port is read-only");
  return limit + offset;
}

void Parser::order_and_limit(Query& query) {
  if (take_all("order", "by")) query.tail += " ORDER BY " + sort_list(&query.result, !query.has_list);
  query.tail += limit_clause();
}

Query Parser::query() {
  const Nested nested(*this);
  const size_t outer_tables = common_tables_.size();
  const bool is_recursive = recursive_body_ == at_;
  const std::string with = with_clause();
  Query whole = set_operand(true);
  if (is_recursive && peek().is("union")) {
    Relation& self = common_tables_[outer_tables - 1];
    const std::vector<Column> named = std::move(self.columns);
    for (Column& column : whole.result.columns) {
      // Later rows may have more digits than the first ones.
      column.value = typing_.settle(std::move(column.value));
      if (column.value.type.oid == oid::kNumeric)
        column.value = typing_.convert(std::move(column.value), SqlType::free_numeric());
      const SqlType& type = column.value.type;
      if (const auto wider =
              type.logical != nullptr ? common_logical_type(type, SqlType::free_numeric()) : std::nullopt)
        column.value = typing_.convert(std::move(column.value), *wider);
    }
    self = {self.name, whole.result.columns, whole.result.is_known};
    for (size_t i = 0; i < named.size() && i < self.columns.size(); ++i)
      self.columns[i].value.label = named[i].value.label;
  }
  if (peek().is_any_of(kSetOperators)) whole = set_operation(std::move(whole), is_recursive);
  const auto has_sort_key = [](const Column& column) { return has_key(column.value, KeyUse::kSorting); };
  if (!whole.has_list && peek().is("order") && std::ranges::any_of(whole.result.columns, has_sort_key))
    whole = selected_from(whole);
  NameScope scope{.parent = scope_,
                  .visible = whole.has_list ? whole.result : Relation{.is_known = whole.result.is_known}};
  NameScope* const outer = std::exchange(scope_, &scope);
  order_and_limit(whole);
  scope_ = outer;
  if (!with.empty() && whole.head.starts_with("WITH")) whole = selected_from(whole);
  whole.head.insert(0, with);
  common_tables_.resize(outer_tables);
  return whole;
}

Query Parser::subquery() {
  expect("(");
  Query inner = query();
  expect(")");
  for (Column& column : inner.result.columns) {
    // DuckDB gives a bare NULL the type INTEGER.
    column.value = typing_.settle(std::move(column.value));
    typing_.note_nesting(column.value, false);
    typing_.volatiles().release(column.value.sql);
  }
  typing_.volatiles().release(inner.head);
  typing_.volatiles().release(inner.tail);
  return inner;
}

}  // namespace strom::sql::postgres
