// The functions of text and JSON that take any number of arguments, or need a constant.
#include <fmt/ranges.h>

#include "sql/postgres/functions.h"
#include "sql/postgres/host_functions.h"
#include "sql/postgres/tokens.h"

namespace strom::sql::postgres {

namespace {

std::string text_argument(Typing& typing, const Call& call, size_t index) {
  return typing.convert(call.arguments[index], oid::kText).sql;
}

std::vector<std::string> output_texts(Typing& typing, const Call& call) {
  std::vector<std::string> texts;
  texts.reserve(call.arguments.size());
  for (const Expr& argument : call.arguments) texts.push_back(typing.output_text(argument));
  return texts;
}

// In PostgreSQL, the first quantifier decides whether the whole match is the longest or the shortest.
bool mixes_greediness(std::string_view pattern) {
  bool has_lazy = false;
  bool has_greedy = false;
  for (size_t i = 0; i < pattern.size(); i += pattern[i] == '\\' ? 2 : 1) {
    if (std::string_view("*+}").contains(pattern[i]))
      (pattern.substr(i + 1).starts_with('?') ? has_lazy : has_greedy) = true;
  }
  return has_lazy && has_greedy;
}

std::string regex_of(Typing& typing, const Call& call, size_t flags) {
  if (mixes_greediness(call.arguments[1].literal.value_or("")))
    typing.warn("unlike in PostgreSQL, each quantifier of a regular expression is greedy or lazy on its own");
  return Typing::host("regex", {text_argument(typing, call, 1),
                                flags < call.arguments.size() ? text_argument(typing, call, flags) : "''"});
}

// Returns a list with one list of groups per match. A pattern without groups has the whole match as its
// group.
std::string all_matches(Typing& typing, const Call& call) {
  const int groups = regex_groups(constant_argument(typing, call, 1, ""));
  const std::string arguments = text_argument(typing, call, 0) + ", " + regex_of(typing, call, 2);
  const std::string_view index = "strom_match";
  std::vector<std::string> parts;
  for (int group = groups == 0 ? 0 : 1; group <= groups; ++group)
    parts.push_back(fmt::format("regexp_extract_all({}, {})[{}]", arguments, group, index));
  return fmt::format("list_transform(generate_series(1, len(regexp_extract_all({}))), lambda {}: [{}])",
                     arguments, index, fmt::join(parts, ", "));
}

// An empty match splits only between characters that no other match touches. DuckDB's regexp_replace() skips
// those after a match. It encloses the others in noncharacters, so that those at the ends can be removed.
std::string split_sql(Typing& typing, const Call& call) {
  const std::string marked = fmt::format("regexp_replace({}, {}, '\uFDD0\\0\uFDD1', 'g')",
                                         text_argument(typing, call, 0), regex_of(typing, call, 2));
  return fmt::format(
      "regexp_split_to_array(regexp_replace({}, '^\uFDD0\uFDD1|\uFDD0\uFDD1$', '', 'g'), "
      "'\uFDD0[^\uFDD1]*\uFDD1')",
      marked);
}

std::optional<Expr> regex_function(Typing& typing, const Call& call) {
  const size_t count = call.arguments.size();
  const SqlType texts = SqlType::of(oid::kText).array();
  if (call.name == "regexp_match" && count <= 3) return expr(all_matches(typing, call) + "[1]", texts);
  if (call.name == "regexp_matches" && count <= 3) {
    const bool is_global = count == 3 && constant_argument(typing, call, 2, "").contains('g');
    const std::string list = all_matches(typing, call) + (is_global ? "" : "[1:1]");
    return Expr{.sql = fmt::format("unnest({})", list), .type = texts, .list = list};
  }
  if (call.name == "regexp_split_to_array" && count <= 3) return expr(split_sql(typing, call), texts);
  const SqlType& second = call.arguments[1].type;
  if (call.name == "regexp_replace" && count == 4) {
    if (call.arguments[3].type.is_number()) return typing.unsupported("regexp_replace with a start position");
    return expr(
        fmt::format("regexp_replace({}, {}, {}, '{}')", text_argument(typing, call, 0),
                    regex_of(typing, call, 3), Typing::host("replacement", {text_argument(typing, call, 2)}),
                    constant_argument(typing, call, 3, "").contains('g') ? "g" : "c"),
        oid::kText);
  }
  if (call.name != "substring" || (!second.is_text() && !(second.is_unknown() && count == 2)))
    return std::nullopt;
  if (count > 2) return typing.unsupported("substring with a SIMILAR pattern");
  return expr(fmt::format("regexp_extract_all({}, {}, {})[1]", text_argument(typing, call, 0),
                          regex_of(typing, call, 2),
                          regex_groups(constant_argument(typing, call, 1, "")) > 0 ? 1 : 0),
              oid::kText);
}

std::optional<Expr> encoding_function(Typing& typing, const Call& call) {
  if (!lists_word("encode decode convert_from convert_to", call.name)) return std::nullopt;
  const std::string encoding =
      to_lower(constant_argument(typing, call, 1, call.name.starts_with("convert") ? "utf8" : "hex"));
  const bool to_text = call.name == "encode" || call.name == "convert_from";
  const std::string value = typing.convert(call.arguments[0], to_text ? oid::kBytea : oid::kText).sql;
  std::string sql;
  if (call.name.starts_with("convert")) {
    if (lists_word("utf8 utf-8", encoding)) sql = fmt::format("{}({})", to_text ? "decode" : "encode", value);
  } else if (encoding == "hex") {
    sql = to_text ? fmt::format("lower(hex({}))", value) : fmt::format("unhex({})", value);
  } else if (encoding == "base64") {
    sql = to_text ? fmt::format("regexp_replace(to_base64({}), '(.{{76}})', '\\1' || chr(10), 'g')", value)
                  : fmt::format("from_base64(replace({}, chr(10), ''))", value);
  }
  if (sql.empty()) return typing.unsupported(fmt::format("the encoding \"{}\"", encoding));
  return expr(std::move(sql), to_text ? oid::kText : oid::kBytea);
}

Expr built_json(Typing& typing, const Call& call) {
  const bool is_object = call.name.ends_with("object");
  if (is_object && call.arguments.size() % 2 != 0)
    return typing.fail("22023", "argument list must have even number of elements");
  std::string sql = is_object ? "concat('{'" : "concat('['";
  for (size_t i = 0; i < call.arguments.size(); ++i) {
    const bool is_key = is_object && i % 2 == 0;
    if (i > 0) sql += is_object && !is_key ? ", ' : '" : ", ', '";
    const Expr& argument = call.arguments[i];
    sql += is_key ? fmt::format(", coalesce({}, {})", typing.json_key(argument),
                                raise_sql("22004", "null value not allowed for object key"))
                  : fmt::format(", coalesce({}, 'null')", typing.json_text(argument));
  }
  const Expr json = expr(sql + (is_object ? ", '}')" : ", ']')"), oid::kJson);
  return call.name.starts_with("jsonb") ? typing.convert(json, oid::kJsonb) : json;
}

// The values become JSON only after DISTINCT and ORDER BY have seen them.
Expr aggregated_json(Typing& typing, const Call& call) {
  const Expr value = typing.settle(call.arguments[0]);
  const bool is_row = value.form == Expr::Form::kRow;
  const auto element = [&](const Expr& item) {
    return fmt::format("coalesce({}, 'null')", typing.json_text(item));
  };
  const std::string list = call.aggregate("array_agg", is_row ? element(value) : value.sql);
  const std::string sql =
      fmt::format("('[' || array_to_string({}, ', {}') || ']')",
                  is_row ? list : typing.transform(expr(list, value.type.array()), element),
                  is_row || value.type.is_array() ? "\n " : "");
  return typing.convert(expr(sql, oid::kJson), call.name == "json_agg" ? oid::kJson : oid::kJsonb);
}

Expr joined_array(Typing& typing, const Call& call) {
  const std::string null_text = call.arguments.size() == 3 ? text_argument(typing, call, 2) : "NULL";
  const std::string texts = typing.transform(call.arguments[0], [&](const Expr& item) {
    return fmt::format("coalesce({}, {})", typing.output_text(item), null_text);
  });
  const std::string separator = string_literal(constant_argument(typing, call, 1, ","));
  // The list is named only once, because it is often a subquery.
  const std::string_view name = "strom_texts";
  return expr(fmt::format("list_transform([{0}], lambda {1}: CASE WHEN {1} IS NOT NULL THEN "
                          "coalesce(array_to_string({1}, {2}), '') END)[1]",
                          texts, name, separator),
              oid::kText);
}

}  // namespace

std::optional<Expr> text_function(Typing& typing, const Call& call) {
  const std::string& name = call.name;
  const size_t count = call.arguments.size();
  if (lists_word("json_build_object jsonb_build_object json_build_array jsonb_build_array", name))
    return built_json(typing, call);
  if (count == 0) return std::nullopt;
  // DuckDB's function of this name takes keys and values in turn.
  if (name == "json_object" &&
      (call.arguments[0].type.is_list() || call.arguments[0].literal.value_or("").starts_with('{')))
    return typing.unsupported("json_object of arrays");
  if (name == "concat" || name == "concat_ws")
    return expr(fmt::format("{}({})", name, fmt::join(output_texts(typing, call), ", ")), oid::kText);
  if (name == "format") return expr(Typing::host("format", output_texts(typing, call)), oid::kText);
  if (count == 1 && lists_word("json_agg jsonb_agg", name)) return aggregated_json(typing, call);
  if (count == 1) return std::nullopt;
  if (lists_word("json_extract_path jsonb_extract_path json_extract_path_text jsonb_extract_path_text",
                 name)) {
    const Expr json =
        typing.coerce(call.arguments[0], SqlType::of(name.starts_with("jsonb") ? oid::kJsonb : oid::kJson));
    const Expr path = typing.array_of(std::vector<Expr>(call.arguments.begin() + 1, call.arguments.end()));
    return apply_operator(typing, name.ends_with("text") ? "#>>" : "#>", json, path);
  }
  if (name == "array_to_string" && count <= 3 && call.arguments[0].type.is_list())
    return joined_array(typing, call);
  if (std::optional<Expr> result = regex_function(typing, call)) return result;
  return count == 2 ? encoding_function(typing, call) : std::nullopt;
}

}  // namespace strom::sql::postgres
