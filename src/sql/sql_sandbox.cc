#include "sql/sql_sandbox.h"

namespace strom::sql {

namespace {

// The number of tokens in `EXPLAIN [ANALYZE] [VERBOSE] [(OPTIONS)]`. A parenthesis may also open the query
// itself, in which case what follows it is no statement.
size_t explain_prefix(DuckdbSession& session, std::string_view text, std::span<const SqlToken> tokens) {
  size_t next = 1;
  const auto is_next = [&](std::string_view word) {
    return next < tokens.size() && tokens[next].word == word;
  };
  if (is_next("ANALYZE") || is_next("ANALYSE")) ++next;
  if (is_next("VERBOSE")) ++next;
  if (!is_next("(")) return next;
  const size_t opening = next;
  for (int depth = 0; next < tokens.size() && (depth > 0 || next == opening); ++next)
    depth += (is_next("(") ? 1 : 0) - (is_next(")") ? 1 : 0);
  const bool has_options =
      next < tokens.size() && session.parse({tokens[next].text.begin(), text.end()}).ok();
  return has_options ? next : opening;
}

// DuckDB takes such a statement for a query, and lets it write to the directory for spilled rows.
bool has_copy_in_with(std::span<const SqlToken> tokens) {
  for (; !tokens.empty(); tokens = tokens.subspan(1)) {
    if (starts_with(tokens, {"AS", "(", "COPY"}) || starts_with(tokens, {"MATERIALIZED", "(", "COPY"}))
      return true;
  }
  return false;
}

}  // namespace

Status require_query(DuckdbSession& session, const std::string& text, std::span<const SqlToken> tokens) {
  if (starts_with(tokens, {"EXPLAIN"})) {
    STROM_TRY(session.parse(text));  // a syntax error quotes the user's whole text
    tokens = tokens.subspan(explain_prefix(session, text, tokens));
  }
  if (tokens.empty()) return make_error(kQueryInvalid, "expected a query, found none");
  const std::string query(tokens.front().text.begin(), std::string_view(text).end());
  const DUCKDB_V2_STATEMENT_TYPE type = STROM_TRY(DuckdbSession::type_of(STROM_TRY(session.parse(query))));
  if (has_copy_in_with(tokens))
    return make_error(kQueryInvalid, "only queries are allowed here, found COPY in WITH");
  const std::string& first = tokens.front().word;
  // PIVOT expands into several statements.
  const bool pivots = type == DUCKDB_V2_STATEMENT_TYPE_MULTI &&
                      (first == "PIVOT" || first == "SELECT" || first == "WITH" || first == "FROM");
  if (type == DUCKDB_V2_STATEMENT_TYPE_SELECT || pivots) return {};
  return make_error(kQueryInvalid, "only queries are allowed here, found a statement that begins with {}",
                    first);
}

}  // namespace strom::sql
