#include "sql/views/macro_tracker.h"

#include "text/sql_cursor.h"

namespace strom::sql {

namespace {

constexpr int kMacroHeadLexemes = 8;

// Each row is a macro after the letter M, or one of DuckDB's own that calls a hidden function after a C.
constexpr const char* kMacroQuery =
    "WITH f AS MATERIALIZED (SELECT DISTINCT system.main.lower(function_name) AS name, internal, "
    "macro_definition AS body FROM system.main.duckdb_functions()) "
    "SELECT system.main.concat('M', name) FROM f WHERE NOT internal UNION ALL "
    "SELECT system.main.concat('C', caller.name) FROM f AS caller, f AS own "
    "WHERE caller.internal AND NOT own.internal AND own.name IN (SELECT name FROM f WHERE internal) "
    "AND system.main.contains(caller.body, own.name)";

// A script may define many macros in a row, and none of those statements reads a view's rows.
bool defines_macro(std::string_view text) {
  text::Lexeme next = text::take_lexeme(text);
  while (next.kind == text::Lexeme::Kind::kComment || next.is_any_of("create or replace temp temporary"))
    next = text::take_lexeme(text);
  return next.is_any_of("macro function");
}

}  // namespace

bool MacroTracker::may_change_macros(std::string_view text) {
  bool changes = false;
  for (int seen = 0; seen < kMacroHeadLexemes && !text.empty();) {
    const text::Lexeme next = text::take_lexeme(text);
    if (next.kind == text::Lexeme::Kind::kComment) continue;
    if (seen++ == 0 && next.is_any_of("select from with insert update delete")) return false;
    attached_ = attached_ || next.is_any_of("attach");
    changes = changes || next.is_any_of("macro function import import_database") ||
              (had_macros_ && next.is_any_of("rollback abort cascade")) ||
              (attached_ && next.is_any_of("use search_path schema database"));
  }
  return changes;
}

void MacroTracker::before_statement(std::string_view text, DuckdbSession& session, ViewExpander& views) {
  if (outdated_ && !defines_macro(text)) refresh(session, views);
  if (may_change_macros(text)) outdated_ = had_macros_ = true;
}

void MacroTracker::refresh(DuckdbSession& session, ViewExpander& views) {
  // It fails in an aborted transaction, as the statement will.
  const auto rows = session.strings(kMacroQuery);
  if (!rows.ok()) return;
  SessionMacros macros;
  for (const std::string& row : *rows)
    (row.starts_with('M') ? macros.names : macros.callers).insert(row.substr(1));
  views.set_macros(std::move(macros));
  outdated_ = false;
}

}  // namespace strom::sql
