// The FROM clause.
#include <algorithm>

#include <fmt/ranges.h>

#include "sql/postgres/logical.h"
#include "sql/postgres/parser.h"
#include "sql/query_errors.h"

namespace strom::sql::postgres {

namespace {

constexpr std::string_view kJoinWords = "natural cross inner left right full outer asof semi anti positional";
constexpr std::string_view kFunctionColumns =
    "typinput typoutput typreceive typsend typmodin typmodout typanalyze typsubscript amhandler prosupport";

// Only the catalog's columns of these names are vectors.
std::vector<Column> bound_columns(const std::vector<BoundColumn>& bound, bool of_catalog) {
  std::vector<Column> columns;
  columns.reserve(bound.size());
  for (const auto& [name, storage] : bound) {
    SqlType type = SqlType::of_duckdb(storage);
    type.is_vector = of_catalog && lists_word("indkey indoption indclass indcollation proargtypes", name);
    if (of_catalog && lists_word(kFunctionColumns, name)) type.reg = "regproc";
    if (of_catalog && name.ends_with("name") && name != "name" && !name.contains('_')) type.oid = oid::kName;
    columns.push_back({labelled(expr("", std::move(type)), name)});
  }
  return columns;
}

void append_columns(Relation& to, const Relation& from) {
  to.columns.insert(to.columns.end(), from.columns.begin(), from.columns.end());
  to.is_known = to.is_known && from.is_known;
}

// Finds the first table of the search path that the user may see. The servers deny any other name, whether it
// exists or not.
std::string cluster_table(Typing& typing, SqlName name, Relation& source) {
  const pgwire::WorkerRequest& request = typing.request();
  const std::string written = fmt::format("{}", fmt::join(name, "."));
  if (name.size() == 3 && equal_ignoring_case(name.front(), request.database)) name.erase(name.begin());
  std::vector<std::string> schemas =
      name.size() == 1 ? request.search_path : std::vector{name[name.size() - 2]};
  if (schemas.empty()) schemas.push_back(request.database);
  if (name.size() == 2 && name.front() == "public") schemas = {request.public_schema};
  std::optional<Error> denial;
  for (const std::string& schema : schemas) {
    const std::string sql = quoted_name(name.size() > 2 ? name : SqlName{schema, name.back()});
    if (typing.failed() || schema.empty() || schema == "$user" || schema == "pg_catalog") continue;
    const auto bound = typing.bind("SELECT * FROM " + sql);
    if (bound.ok()) {
      source.columns = bound_columns(*bound, false);
      source.table = {schema, name.back()};
      std::vector<SqlType*> types;
      types.reserve(source.columns.size());
      for (Column& column : source.columns) types.push_back(&column.value.type);
      typing.add_logical_types(source.table, types);
      return sql;
    }
    if (bound.code() == kQueryDenied && !typing.catalog().is_visible({schema, name.back()})) {
      if (!denial) denial = bound.error();
    } else if (bound.code() != ErrorCode::kTableNotExist) {
      typing.fail_binding(bound.error());
    }
  }
  if (denial) typing.fail_binding(*denial);
  return typing.fail("42P01", fmt::format("relation \"{}\" does not exist", written)).sql;
}

// A relation of the catalog has these columns, although * does not show them.
std::string with_system_columns(Typing& typing, const std::vector<Token>& tokens, std::string sql,
                                const SqlName& name, const Relation& source) {
  std::string columns;
  for (const std::string own : {"tableoid", "xmin"}) {
    if (std::ranges::count(tokens, own, &Token::text) == 0 ||
        std::ranges::any_of(source.columns, [&](const Column& column) { return column.value.label == own; }))
      continue;
    const std::string value =
        own == "xmin" ? "1" : typing.checked(typing.catalog().oid_of_name("regclass", "", quoted_name(name)));
    columns += fmt::format(", {} AS {}", cast_sql(value, "BIGINT"), own);
  }
  return columns.empty() ? sql : fmt::format("(SELECT *{} FROM {})", columns, sql);
}

}  // namespace

// Returns the alias clause. `source` has the default name, and gets the columns that other clauses see.
std::string Parser::take_alias(Relation& source, bool is_table) {
  const bool is_keyword = peek().is_any_of(kJoinWords) || (peek().is("at") && peek(1).is("("));
  const bool has_alias = take("as") || (at_name() && !is_keyword);
  if (has_alias) source.name = take_name();
  std::vector<std::string> names = has_alias && peek().is("(") ? take_names() : std::vector<std::string>();
  if (source.is_known && names.size() > source.columns.size()) {
    typing_.fail("42P10", fmt::format("table \"{}\" has {} columns available but {} columns specified",
                                      source.name, source.columns.size(), names.size()));
  }
  if (!source.is_known) source.columns.clear();
  if (!names.empty()) source.table.clear();
  for (size_t i = 0; i < names.size(); ++i) {
    if (i < source.columns.size()) source.columns[i].value.label = names[i];
    names[i] = quoted_name(names[i]);
  }
  if (source.is_known && !names.empty()) names = distinct_sql_names(source.columns);
  source.columns = columns_under(source.name, source.columns, is_table && names.empty());
  if (is_table && !has_alias) return "";
  return fmt::format(" AS {}{}", quoted_name(source.name),
                     names.empty() ? "" : fmt::format("({})", fmt::join(names, ", ")));
}

std::string Parser::table_options() {
  std::string sql;
  if (take_all("at", "(")) {
    if (!peek().is_any_of("timestamp version")) syntax_error();
    const std::string unit = to_upper(next().text);
    expect("=>");
    sql = fmt::format(
        " AT ({} => {})", unit,
        typing_.coerce(expression(), SqlType::of(unit == "VERSION" ? oid::kInt8 : oid::kTimestamptz)).sql);
    expect(")");
  }
  if (!take("tablesample")) return sql;
  if (!peek().is_any_of("bernoulli system") || peek(2).kind != Token::Kind::kNumber) syntax_error();
  ++at_;
  expect("(");
  sql += fmt::format(" TABLESAMPLE BERNOULLI({} PERCENT)", next().text);
  expect(")");
  return sql;
}

std::string Parser::table_item(const SqlName& name, Relation& source) {
  source.name = name.back();
  take("*");
  const auto common =
      std::find_if(common_tables_.rbegin(), common_tables_.rend(), [&](const Relation& table) {
        return name.size() == 1 && equal_ignoring_case(table.name, name.front());
      });
  std::string sql;
  bool is_table = false;
  if (common != common_tables_.rend()) {
    source = *common;
    sql = quoted_name(common->name);
  } else if (const auto query = typing_.checked(typing_.catalog().relation(name))) {
    sql = *query;
    source.columns = bound_columns(typing_.checked(typing_.bind("SELECT * FROM " + sql)), true);
    sql = with_system_columns(typing_, tokens_, std::move(sql), name, source);
  } else {
    sql = cluster_table(typing_, name, source);
    is_table = true;
  }
  const std::string early_options = table_options();
  sql += take_alias(source, is_table);
  return sql + early_options + table_options();
}

// A function with one column gives it the alias of the table as its name.
std::string Parser::set_item(const Expr& set, bool has_ordinality, Relation& source) {
  const bool has_columns = !set.list.empty() && !set.items.empty();
  Query query;
  for (const Expr& value : has_columns ? set.items : std::vector{set})
    query.result.columns.push_back({typing_.settle(value)});
  const bool has_alias = peek().is("as") || (at_name() && !peek().is_any_of(kJoinWords));
  Expr& first = query.result.columns.front().value;
  if (!has_columns && has_alias) first.label = peek(peek().is("as") ? 1 : 0).text;
  if (has_ordinality) {
    std::vector<std::string> lengths;
    lengths.reserve(query.result.columns.size());
    for (const Column& column : query.result.columns)
      lengths.push_back(fmt::format("len({})", column.value.list));
    const std::string numbers =
        set.list.empty() ? "CAST(1 AS BIGINT)"
                         : fmt::format("unnest(generate_series(1, greatest({})))", fmt::join(lengths, ", "));
    query.result.columns.push_back({labelled(expr(numbers, oid::kInt8), "ordinality")});
  } else if (!set.series.empty()) {
    // The table function needs no memory for a long series.
    first.sql = cast_sql("generate_series", first.type.storage);
    query.tail = " FROM " + set.series;
  }
  source.columns = query.result.columns;
  source.is_scalar = source.columns.size() == 1;
  return fmt::format("({})", query.sql());
}

// Reads the list of columns that follows json_to_record() and the like.
std::string Parser::record_item(const Call& call, Relation& source) {
  const Expr json =
      typing_.convert(call.arguments[0], call.name.starts_with("jsonb") ? oid::kJsonb : oid::kJson);
  const Expr rows = call.name.ends_with("set")
                        ? call_function(typing_, {"json_array_elements"}, {"json_array_elements", {json}})
                        : json;
  Query query{.tail = fmt::format(" FROM (SELECT {} AS strom_record)", rows.sql)};
  take("as");
  if (!peek().is("(")) source.name = take_name();
  expect("(");
  do {
    const std::string name = take_name();
    const TypeName type = type_name();
    const Expr member = json_member(typing_, expr("strom_record", json.type), name, type.type, type.modifier);
    query.result.columns.push_back({labelled(cast_as(typing_, member, type), name)});
  } while (take(","));
  expect(")");
  source.columns = columns_under(source.name, query.result.columns, false);
  return fmt::format("({}) AS {}", query.sql(), quoted_name(source.name));
}

std::string Parser::function_item(const SqlName& qualified, Relation& source) {
  const SqlName name(qualified.begin() + (qualified.size() > 1 && qualified.front() == "pg_catalog" ? 1 : 0),
                     qualified.end());
  source.name = name.back();
  Call call = call_arguments(name.back());
  if (lists_word("json_to_record jsonb_to_record json_to_recordset jsonb_to_recordset", call.name) &&
      call.arguments.size() == 1)
    return record_item(call, source);
  const bool has_ordinality = take_all("with", "ordinality");
  CatalogCall own{name, {}, true};
  for (const Expr& value : call.arguments) own.arguments.push_back(value.sql);
  std::optional<std::string> sql = typing_.checked(typing_.catalog().function(own));
  if (!sql) {
    const Expr set = call_function(typing_, name, call);
    if (!set.list.empty() || (!set.type.storage.empty() && name.back() != "range")) {
      const std::string select = set_item(set, has_ordinality, source);
      return select + take_alias(source, false);
    }
    for (size_t i = 0; i < call.arguments.size(); ++i) {
      const bool is_named = !call.argument_names.empty() && !call.argument_names[i].empty();
      own.arguments[i] = (is_named ? quoted_name(call.argument_names[i]) + " := " : "") +
                         typing_.settle(call.arguments[i]).sql;
    }
    sql = fmt::format("{}({})", quoted_name(name), fmt::join(own.arguments, ", "));
  }
  if (has_ordinality) *sql += " WITH ORDINALITY";
  // This fails if an argument is a column of another item, and the statement then reports any real error.
  const auto bound = typing_.bind("SELECT * FROM " + *sql);
  source.is_known = bound.ok();
  if (bound.ok()) source.columns = bound_columns(*bound, false);
  return *sql + take_alias(source, false);
}

// A join with an alias hides its tables, and becomes `source`. Otherwise that loses its name.
std::string Parser::nested_join(Relation& visible, Relation& source) {
  const NameScope before = *scope_;
  Query join;
  join.tail = joined_item(join.result);
  expect(")");
  if (!peek().is("as") && (!at_name() || peek().is_any_of(kJoinWords))) {
    append_columns(visible, join.result);
    source.name.clear();
    return fmt::format("({})", join.tail);
  }
  if (!join.result.is_known) typing_.unsupported("an alias for a join of DuckDB's table functions");
  *scope_ = before;
  join.tail.insert(0, " FROM ");
  source.columns = join.result.columns;
  return fmt::format("({}){}", join.sql(), take_alias(source, false));
}

std::string Parser::from_item(Relation& visible) {
  const Nested nested(*this);
  const size_t position = at_;
  const bool is_lateral = take("lateral");
  Relation source{typing_.new_name()};
  std::string sql;
  if (at_subquery()) {
    NameScope without_siblings{.parent = scope_->parent};
    NameScope* const own = std::exchange(scope_, is_lateral ? scope_ : &without_siblings);
    const Query inner = subquery();
    scope_ = own;
    source = {source.name, inner.result.columns, inner.result.is_known};
    sql = fmt::format("{}({})", is_lateral ? "LATERAL " : "", inner.sql());
    sql += take_alias(source, false);
  } else if (take("(")) {
    sql = nested_join(visible, source);
    if (source.name.empty()) return sql;
  } else {
    take("only");
    if (!at_name()) syntax_error();
    const SqlName name = take_qualified_name();
    sql = peek().is("(") ? function_item(name, source) : table_item(name, source);
  }
  source.position = position;
  if (marked_.contains(position)) {
    std::string metadata;
    for (const std::string name : {"__bucket", "__offset", "__timestamp"}) {
      const bool is_named = std::ranges::count(tokens_, name, &Token::text) > 0;
      if (is_named && !source.table.empty() && !names_.find_column(source.columns, name))
        metadata += ", " + quoted_name(SqlName{source.name, name});
    }
    const std::string marker = typing_.new_name();
    source.marker = quoted_name(SqlName{source.name, marker});
    sql = fmt::format("(SELECT *{}, true AS {} FROM {}) AS {}", metadata, marker,
                      sql.starts_with("LATERAL ") ? sql.substr(8) : sql, quoted_name(source.name));
  }
  if (std::ranges::count(scope_->sources, source.name, &Relation::name) > 0)
    typing_.fail("42712",
                 fmt::format("table name \"{}\" specified more than once; give each an alias", source.name));
  append_columns(visible, source);
  append_columns(scope_->visible, source);
  scope_->sources.push_back(std::move(source));
  return sql;
}

// Adds the columns of `right` to `left`. Those of USING come first, and only once.
std::string Parser::join_condition(const std::string& kind, Relation& left, Relation right) {
  std::vector<std::string> names;
  std::string sql;
  if (kind.contains("natural")) {
    for (const Column& column : left.columns) {
      if (names_.find_column(right.columns, column.value.label)) names.push_back(column.value.label);
    }
  } else if (take("using")) {
    names = take_names();
    for (const std::string& name : names)
      sql.append(sql.empty() ? " USING (" : ", ").append(quoted_name(name));
    sql += ")";
  } else if (!kind.contains("cross") && !kind.contains("positional")) {
    Relation both = left;
    append_columns(both, right);
    std::swap(scope_->visible, both);
    expect("on");
    sql = " ON " + filter();
    std::swap(scope_->visible, both);
  }
  Relation joined;
  std::vector<Expr> equalities;
  // After a join with ON, DuckDB would find the columns of USING twice.
  bool& needs_on = scope_->joins_with_on;
  for (const std::string& name : names) {
    const std::optional<Expr> sides[] = {names_.find_column(left.columns, name),
                                         names_.find_column(right.columns, name)};
    if (!sides[0] || !sides[1]) continue;
    const std::string sign = kind.contains("asof") && &name == &names.back() ? ">=" : "=";
    equalities.push_back(compare(typing_, sign, *sides[0], *sides[1]));
    needs_on = needs_on || mixes_text_and_number(sides[0]->type, sides[1]->type) ||
               ((is_compared_by_key(sides[0]->type) || is_compared_by_key(sides[1]->type)) &&
                equalities.back().sql != fmt::format("({} {} {})", sides[0]->sql, sign, sides[1]->sql));
    const SqlType type = common_type(sides[0]->type, sides[1]->type).value_or(SqlType());
    const Expr merged = kind.contains("full")
                            ? call_function(typing_, {"coalesce"}, {"coalesce", {*sides[0], *sides[1]}})
                            : typing_.convert(*sides[kind.contains("right") ? 1 : 0], type);
    joined.columns.push_back({labelled(merged, sides[0]->label)});
    std::erase_if(left.columns, [&](const Column& column) { return column.value.label == sides[0]->label; });
    std::erase_if(right.columns, [&](const Column& column) { return column.value.label == sides[1]->label; });
  }
  if (needs_on && !names.empty() && equalities.size() == names.size())
    sql = " ON " + joined_sql(equalities, " AND ");
  append_columns(joined, left);
  if (!kind.contains("semi") && !kind.contains("anti")) append_columns(joined, right);
  left = std::move(joined);
  return sql;
}

std::string Parser::joined_item(Relation& visible, bool is_operand) {
  const Nested nested(*this);
  const Relation before = scope_->visible;
  const size_t first = scope_->sources.size();
  std::string sql = from_item(visible);
  bool has_join = false;
  for (; peek().is("join") || peek().is_any_of(kJoinWords); has_join = true) {
    std::string kind;
    while (peek().is_any_of(kJoinWords)) kind += " " + next().text;
    expect("join");
    Relation right;
    const size_t middle = scope_->sources.size();
    // In `a JOIN b JOIN c ON … ON …`, the second join is the right side of the first.
    const bool has_condition =
        !kind.contains("natural") && !kind.contains("cross") && !kind.contains("positional");
    const std::string item = has_condition ? joined_item(right, true) : from_item(right);
    const std::string condition = join_condition(kind, visible, std::move(right));
    const bool is_spelled_out = kind.starts_with(" natural") && !condition.empty();
    sql += fmt::format("{} JOIN {}{}", is_spelled_out ? kind.substr(8) : kind, item, condition);
    for (size_t i = first; i < scope_->sources.size(); ++i)
      scope_->sources[i].is_nullable |= kind.contains("full") || kind.contains(i < middle ? "right" : "left");
    scope_->visible = before;
    append_columns(scope_->visible, visible);
  }
  return is_operand && has_join ? fmt::format("({})", sql) : sql;
}

std::string Parser::from_list() {
  std::string sql;
  do {
    Relation visible;
    sql.append(sql.empty() ? "" : ", ").append(joined_item(visible));
  } while (take(","));
  return sql;
}

}  // namespace strom::sql::postgres
