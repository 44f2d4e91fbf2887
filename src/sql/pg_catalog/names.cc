#include "sql/pg_catalog/names.h"

#include <algorithm>
#include <array>

#include "sql/postgres/tokens.h"
#include "text/sql_cursor.h"

namespace strom::sql {

namespace {

// These keywords cannot name everything without quotes.
constexpr std::string_view kQuotedKeywords =
    " all analyse analyze and any array as asc asymmetric authorization between bigint binary bit boolean"
    " both case cast char character check coalesce collate collation column concurrently constraint create"
    " cross current_catalog current_date current_role current_schema current_time current_timestamp"
    " current_user dec decimal default deferrable desc distinct do else end except exists extract false"
    " fetch float for foreign freeze from full grant greatest group grouping having ilike in initially"
    " inner inout int integer intersect interval into is isnull join lateral leading least left like limit"
    " localtime localtimestamp national natural nchar none normalize not notnull null nullif numeric"
    " offset on only or order out outer overlaps overlay placing position precision primary real"
    " references returning right row select session_user setof similar smallint some substring symmetric"
    " table tablesample then time timestamp to trailing treat trim true union unique user using values"
    " varchar variadic verbose when where window with ";

constexpr auto kTypeSynonyms = std::to_array<std::pair<std::string_view, std::string_view>>(
    {{"int", "int4"}, {"decimal", "numeric"}, {"float", "float8"}, {"char", "bpchar"}});

// Returns the words of a type's name in lower case, without its schema, modifiers and brackets.
std::string bare_type_name(std::string_view text, bool& is_array) {
  std::string name;
  for (text::Lexeme next = text::take_lexeme(text); next.kind != text::Lexeme::Kind::kEnd;
       next = text::take_lexeme(text)) {
    if (next.text == "." && name == "pg_catalog") {
      name.clear();
    } else if (next.text == "[") {
      is_array = true;
    } else if (next.kind == text::Lexeme::Kind::kQuotedName) {
      name += next.text == "\"char\"" ? std::string(next.text) : next.unquoted();
    } else if (next.kind != text::Lexeme::Kind::kNumber && !next.is_any_of("( ) , ]")) {
      name += (name.empty() ? "" : " ") + to_lower(next.text);
    }
  }
  return name;
}

}  // namespace

std::string pg_identifier(std::string_view name) {
  const bool is_plain =
      !name.empty() && (name.front() < '0' || name.front() > '9') &&
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == std::string_view::npos;
  return is_plain && !kQuotedKeywords.contains(fmt::format(" {} ", name)) ? std::string(name)
                                                                          : quoted_name(name);
}

SqlName parse_pg_name(std::string_view text) {
  SqlName parts;
  while (true) {
    text = trim(text);
    if (text.starts_with('"')) {
      const text::Lexeme quoted = text::take_lexeme(text);
      if (quoted.open) return {};
      parts.push_back(quoted.unquoted());
    } else {
      const std::string_view word = text.substr(0, text.find_first_of(". \t\r\n"));
      parts.push_back(to_lower(word));
      text.remove_prefix(word.size());
    }
    text = trim(text);
    if (parts.back().empty() || (!text.empty() && text.front() != '.')) return {};
    if (text.empty()) return parts;
    text.remove_prefix(1);
  }
}

std::optional<pgwire::Oid> parse_pg_type(std::string_view text) {
  bool is_array = false;
  std::string name = bare_type_name(text, is_array);
  if (name.starts_with('_')) {
    is_array = true;
    name.erase(0, 1);
  }
  for (const auto& [synonym, canonical] : kTypeSynonyms) {
    if (name == synonym) name = canonical;
  }
  for (const pgwire::ScalarType& type : pgwire::scalar_types()) {
    if (name == type.name || name == type.sql_name) return is_array ? type.array : type.oid;
  }
  const auto pseudo = std::ranges::find(pg_pseudo_types(), name, &PgName::first);
  return is_array || pseudo == pg_pseudo_types().end() ? std::nullopt : std::optional(pseudo->second);
}

const std::vector<PgName>& pg_pseudo_types() {
  static const std::vector<PgName> all{{"int2vector", 22},   {"regproc", 24},        {"oidvector", 30},
                                       {"unknown", 705},     {"regclass", 2205},     {"regtype", 2206},
                                       {"record", 2249},     {"cstring", 2275},      {"anyarray", 2277},
                                       {"void", 2278},       {"trigger", 2279},      {"internal", 2281},
                                       {"anyelement", 2283}, {"event_trigger", 3838}};
  return all;
}

pgwire::Oid pg_input_function(pgwire::Oid type) {
  constexpr pgwire::Oid kArrayInput = 750;
  constexpr pgwire::Oid kFirstInput = 9000;
  const pgwire::ScalarType* scalar = pgwire::find_scalar(type);
  return scalar == nullptr
             ? kArrayInput
             : kFirstInput + (4 * static_cast<pgwire::Oid>(scalar - pgwire::scalar_types().data()));
}

const std::vector<PgName>& pg_type_functions() {
  static const std::vector<PgName> all = [] {
    std::vector<PgName> names{
        {"array_in", 750}, {"array_out", 751}, {"array_recv", 2400}, {"array_send", 2401}};
    for (const pgwire::ScalarType& type : pgwire::scalar_types()) {
      const bool has_underscore = std::string_view("DT").contains(type.category) ||
                                  postgres::lists_word("json jsonb numeric uuid", type.name);
      pgwire::Oid oid = pg_input_function(type.oid);
      for (const std::string_view suffix : {"in", "out", "recv", "send"})
        names.emplace_back(fmt::format("{}{}{}", type.name, has_underscore ? "_" : "", suffix), oid++);
    }
    return names;
  }();
  return all;
}

}  // namespace strom::sql
