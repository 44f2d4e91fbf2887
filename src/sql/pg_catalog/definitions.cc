#include "sql/pg_catalog/definitions.h"

#include <map>

#include "text/sql_cursor.h"

namespace strom::sql {

namespace {

// CMake makes this string of the SQL files.
constexpr std::string_view kDefinitionsText =
#include "sql/pg_catalog/definitions.inc"
    ;

using PgDefinitions = std::map<std::string, PgDefinition, std::less<>>;

// Reads `CREATE VIEW|TABLE|MACRO name …;`. A statement may only use those before it.
void read_definition(std::string_view& text, PgDefinitions& all) {
  PgDefinition definition{.duckdb_name = {}, .number = all.size()};
  std::string own_name;
  const char* copied = text.data();
  for (text::Lexeme next = text::take_lexeme(text); next.text != ";"; next = text::take_lexeme(text)) {
    STROM_CHECK(next.kind != text::Lexeme::Kind::kEnd, "a definition of the catalog lacks its semicolon");
    if (own_name.empty() && (next.text == "VIEW" || next.text == "TABLE")) definition.is_relation = true;
    if ((next.text != "pg_catalog" && next.text != "information_schema") || !text.starts_with('.')) continue;
    text.remove_prefix(1);
    const std::string name = fmt::format("{}.{}", next.text, text::take_lexeme(text).text);
    // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the pointers are the ends of a range.
    definition.statement.append(copied, next.text.data()).append(quoted_name(name));
    copied = text.data();
    if (own_name.empty()) {
      own_name = name;
      continue;
    }
    const auto used = all.find(name);
    STROM_CHECK(used != all.end(), "a definition of the catalog uses one that does not precede it");
    definition.uses.push_back(&used->second);
  }
  // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the pointers are the ends of a range.
  definition.statement.append(copied, text.data());
  definition.duckdb_name = quoted_name(own_name);
  all.emplace(std::move(own_name), std::move(definition));
}

PgDefinitions read_definitions() {
  PgDefinitions all;
  for (std::string_view text = kDefinitionsText; !trim(text).empty();) read_definition(text, all);
  return all;
}

}  // namespace

const PgDefinition* find_pg_definition(const SqlName& name) {
  static const PgDefinitions all = read_definitions();
  if (name.empty() || name.size() > 2) return nullptr;
  const auto found = all.find((name.size() == 2 ? name.front() : "pg_catalog") + "." + name.back());
  return found == all.end() ? nullptr : &found->second;
}

}  // namespace strom::sql
