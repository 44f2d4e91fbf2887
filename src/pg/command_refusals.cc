// The statements that the port does not run, and what to do instead.
#include "base/strings.h"
#include "pg/command_parts.h"

namespace strom::pg {

Failure refusal_of(text::SqlCursor& cursor) {
  const std::string keyword = to_upper(cursor.peek().text);
  const auto unsupported = [](std::string_view what, std::string_view remedy) {
    return diagnostic(sqlstate::kNotSupported, "{} not supported; {}", what, remedy);
  };
  if (cursor.next_is_any({"CREATE MATERIALIZED", "CREATE OR REPLACE MATERIALIZED", "ALTER MATERIALIZED",
                          "DROP MATERIALIZED", "REFRESH MATERIALIZED"})) {
    return unsupported("materialized views are",
                       "store the query with CREATE VIEW, or its rows with CREATE TABLE ... AS, in `strom "
                       "sql --write`");
  }
  if (cursor.next_is_any({"LISTEN", "NOTIFY"})) {
    return unsupported(keyword + " is",
                       "follow a table's changes with `strom scan --follow`, a Fluss client or a Kafka "
                       "consumer");
  }
  if (cursor.next_is("USE")) return unsupported("USE is", "choose the database with SET search_path");
  if (cursor.next_is_any({"DO", "CALL"})) return unsupported(keyword + " is", "the port runs queries");
  if (cursor.next_is_any({"GRANT", "REVOKE", "CREATE USER", "CREATE ROLE", "ALTER USER", "ALTER ROLE",
                          "DROP USER", "DROP ROLE"})) {
    return diagnostic(sqlstate::kReadOnly,
                      "cannot execute {}: the PostgreSQL port is read-only; use `strom user` and `strom acl`",
                      keyword);
  }
  if (cursor.next_is_any({"INSERT", "UPDATE", "DELETE", "MERGE", "TRUNCATE", "CREATE", "ALTER", "DROP",
                          "COMMENT", "VACUUM", "ANALYZE", "REINDEX", "CLUSTER"})) {
    return diagnostic(sqlstate::kReadOnly,
                      "cannot execute {}: the PostgreSQL port is read-only; write with `strom sql --write`, "
                      "the HTTP API or a Fluss client",
                      keyword);
  }
  return std::nullopt;
}

}  // namespace strom::pg
