// The functions that return sets. Each becomes unnest() of a list.
#include <algorithm>

#include "sql/postgres/functions.h"
#include "sql/postgres/tokens.h"

namespace strom::sql::postgres {

namespace {

Expr set_of(std::string list, SqlType type) {
  type.is_declared = false;
  Expr set = expr(fmt::format("unnest({})", list), std::move(type));
  set.list = std::move(list);
  return set;
}

Expr series_of(const std::vector<Expr>& arguments, const SqlType& type) {
  const std::string call = fmt::format("generate_series({})", joined_sql(arguments));
  Expr set = set_of(cast_sql(call, type.array().storage), type);
  set.series = call;
  return set;
}

Expr time_series(Typing& typing, std::vector<Expr> bounds, const Expr& step) {
  const bool is_local =
      std::ranges::count(bounds, oid::kTimestamp, [](const Expr& bound) { return bound.type.oid; }) > 0 &&
      std::ranges::count(bounds, oid::kTimestamptz, [](const Expr& bound) { return bound.type.oid; }) == 0;
  const SqlType type = SqlType::of(is_local ? oid::kTimestamp : oid::kTimestamptz);
  for (Expr& bound : bounds) bound = typing.convert(std::move(bound), type);
  bounds.push_back(typing.convert(step, oid::kInterval));
  return series_of(bounds, type);
}

Expr series(Typing& typing, std::vector<Expr> arguments) {
  const auto is_time = [](const Expr& value) {
    return value.type.is_instant() || value.type.oid == oid::kInterval;
  };
  if (arguments.size() == 3 && std::ranges::any_of(arguments, is_time))
    return time_series(typing, {arguments[0], arguments[1]}, arguments[2]);
  if (arguments.size() == 2) arguments.push_back(typing.constant("1", oid::kInt4));
  SqlType type = typing.unify(arguments);
  if (type.is_integer()) {
    if (type.oid == oid::kInt2) type = SqlType::of(oid::kInt4);
    return series_of(arguments, type);
  }
  if (type.oid != oid::kNumeric)
    return typing.fail("42883",
                       fmt::format("function generate_series({0}, {0}, {0}) does not exist", type.name()));
  const Expr steps =
      apply_operator(typing, "/", apply_operator(typing, "-", arguments[1], arguments[0]), arguments[2]);
  const Expr indexes = expr(fmt::format("generate_series(0, CAST(floor({}) AS BIGINT))", steps.sql),
                            SqlType::of(oid::kInt8).array());
  return set_of(typing.transform(indexes,
                                 [&](const Expr& index) {
                                   return typing
                                       .convert(
                                           apply_operator(typing, "+", arguments[0],
                                                          apply_operator(typing, "*", index, arguments[2])),
                                           type)
                                       .sql;
                                 }),
                type);
}

std::string json_list(Typing& typing, const Expr& json, std::string_view part) {
  return cast_sql(
      cast_sql(Typing::host("json_parts", {typing.cast_text(json), string_literal(part)}), "JSON"),
      "VARCHAR[]");
}

std::optional<Expr> json_set(Typing& typing, const Call& call) {
  const std::string& name = call.name;
  const std::string_view kind = std::string_view(name).substr(name.find('_') + 1);
  if (!lists_word("array_elements array_elements_text object_keys each each_text", kind)) return std::nullopt;
  const Expr json = typing.convert(call.arguments[0], name.starts_with("jsonb") ? oid::kJsonb : oid::kJson);
  const SqlType text = SqlType::of(oid::kText);
  if (kind == "object_keys") return set_of(json_list(typing, json, "keys"), text);
  Expr values =
      expr(json_list(typing, json, kind.starts_with("each") ? "values" : "elements"), json.type.array());
  if (kind.ends_with("text")) {
    const auto unquoted = [](const Expr& item) { return Typing::host("json_text", {item.sql}); };
    values = expr(typing.transform(values, unquoted), text.array());
  }
  // The items are the columns that the function has in FROM.
  Expr set = set_of(values.sql, values.type.element());
  std::vector<Expr> columns{labelled(set, "value")};
  if (kind.starts_with("each")) {
    columns.insert(columns.begin(), labelled(set_of(json_list(typing, json, "keys"), text), "key"));
    set.sql = raise_sql("0A000", name + " is supported only in FROM");
  }
  set.items = std::move(columns);
  return set;
}

}  // namespace

Expr json_member(Typing& typing, const Expr& object, const std::string& name, const SqlType& type,
                 std::optional<int> length) {
  const std::string member = Typing::host("json_get", {object.sql, "'member'", string_literal(name)});
  Expr json = expr(fmt::format("nullif({}, 'null')", member), object.type);
  const auto unquoted = [](const Expr& item) { return Typing::host("json_text", {item.sql}); };
  if (type.is_json()) return json;
  if (type.is_text() && length) {
    return expr(fmt::format("if(length(rtrim({0}, ' ')) > {1}, {2}, {0})", unquoted(json), *length,
                            raise_sql("22001", fmt::format("value too long for column \"{}\"", name))),
                oid::kText);
  }
  if (!type.is_array()) return expr(unquoted(json), oid::kText);
  Expr elements = expr(json_list(typing, json, "elements"), json.type.array());
  if (type.element().is_json()) return elements;
  return expr(typing.transform(elements, unquoted), SqlType::of(oid::kText).array());
}

std::optional<Expr> set_function(Typing& typing, const Call& call) {
  const std::string& name = call.name;
  const size_t count = call.arguments.size();
  if (count == 0) return std::nullopt;
  const Expr& first = call.arguments.front();
  if (name == "generate_series" && (count == 2 || count == 3)) return series(typing, call.arguments);
  if (name == "unnest" && first.type.is_list() && call.argument_names.empty()) {
    Expr set = set_of(first.sql, first.type.element());
    if (count == 1) return set;
    for (const Expr& list : call.arguments)
      set.items.push_back(labelled(set_of(list.sql, list.type.element()), name));
    set.sql = raise_sql("42883", "unnest takes several arrays only in FROM");
    return set;
  }
  if (name == "generate_subscripts" && count == 2) {
    const int start = first.type.is_vector ? 0 : 1;
    return set_of(fmt::format("CAST(range({0}, len({1}) + {0}) AS INTEGER[])", start, first.sql),
                  SqlType::of(oid::kInt4));
  }
  if (first.type.is_vector && name == "array_lower") return expr("0", oid::kInt4);
  if (first.type.is_vector && name == "array_upper")
    return expr(fmt::format("CAST(len({}) - 1 AS INTEGER)", first.sql), oid::kInt4);
  if (name == "regexp_split_to_table" || name == "string_to_table") {
    const std::string whole = name.substr(0, name.size() - 5) + "array";
    return set_of(call_function(typing, {whole}, {whole, call.arguments}).sql, SqlType::of(oid::kText));
  }
  if (count == 1 && (name.starts_with("json_") || name.starts_with("jsonb_"))) return json_set(typing, call);
  return std::nullopt;
}

}  // namespace strom::sql::postgres
