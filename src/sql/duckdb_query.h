// QueryRunner: executes one statement that has passed the sandbox check, with the cluster's tables. One
// thread, except for interrupt() and progress().
#pragma once

#include <optional>
#include <string>

#include "sql/corrections/duckdb_corrections.h"
#include "sql/duckdb_session.h"
#include "sql/duckdb_tables.h"

namespace strom::sql {

class QueryRunner {
 public:
  // The session and the catalog outlive the runner. `settings` are those of the session.
  QueryRunner(DuckdbSession& session, SqlCatalog& catalog, DuckdbSettings settings)
      : session_(session), catalog_(catalog), settings_(std::move(settings)), access_(catalog) {}

  // Makes the tables visible in the session, and applies the settings.
  Status start();
  // Makes them visible again after DuckdbSession::reconnect().
  Status attach() { return register_table_names(session_.connection(), access_); }
  // The caller passes errors, also those of the rows, through SqlCatalog::explain().
  // `written` has the tokens of the statement before it was rewritten to `text`.
  Result<SqlResult> run(const std::string& text, const SqlTokens& written, const columnar::Batch& parameters);

  std::optional<double> progress() { return session_.progress(); }
  // This is also safe in a signal handler.
  void interrupt() { session_.interrupt(); }

 private:
  Result<QueryShape> shape_of(const std::string& text, const SqlTokens& tokens,
                              const columnar::Batch& parameters);
  // Runs a top-N query again until it has seen enough rows.
  Result<SqlResult> run_widening(const DuckdbStatement& statement, const std::vector<std::string>& types,
                                 const columnar::Batch& parameters);
  Result<SqlResult> run_parsed(const DuckdbStatement& statement, const std::string& text,
                               const SqlTokens& tokens, const columnar::Batch& parameters);
  // Optimizes the statement once. False if DuckDB cannot reuse that plan, as with now(), whose filters are
  // then unknown or may change.
  Result<bool> learn_filters(const DuckdbStatement& statement);
  Status share_repeated_rows(const SqlTokens& tokens);
  Result<bool> setting(std::string_view name) const;

  DuckdbSession& session_;
  SqlCatalog& catalog_;
  const DuckdbSettings settings_;
  TableAccess access_;
  ExpressionMerging merging_;
  size_t kept_intervals_ = 0;  // These are in the session's own views, macros and prepared statements.
};

}  // namespace strom::sql
