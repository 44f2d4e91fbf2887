#include "sql/write/export_database.h"

#include "text/sql_cursor.h"

namespace strom::sql {

Status check_export(std::string_view text, DuckdbSession& session, SqlCatalog& catalog) {
  constexpr size_t kHeadLexemes = 5;
  constexpr std::string_view kRemedy =
      "write each table with COPY (FROM table) TO 'file', or save the cluster with strom backup copy";
  std::optional<text::SqlCursor> in = text::SqlCursor::open(text, kHeadLexemes);
  if (!in || !in->take("EXPORT DATABASE")) return {};
  const bool is_named = in->peek(1).is_any_of("to");
  if (is_named ? STROM_TRY(session.has_schema(in->peek().unquoted())) : catalog.uses_duckdb()) return {};
  const auto own = STROM_TRY(session.strings(
      "SELECT table_name FROM duckdb_tables() WHERE database_name = 'memory' UNION ALL "
      "SELECT view_name FROM duckdb_views() WHERE database_name = 'memory' AND NOT internal UNION ALL "
      "SELECT function_name FROM duckdb_functions() WHERE database_name = 'memory' AND NOT internal"));
  if (is_named || own.empty())
    return make_error(kQueryInvalid, "EXPORT DATABASE does not export the cluster's tables; {}", kRemedy);
  if (catalog.source().warn) {
    catalog.source().warn(fmt::format(
        "EXPORT DATABASE exports only this session's temporary objects, not the cluster's tables; {}",
        kRemedy));
  }
  return {};
}

}  // namespace strom::sql
