// SqlNameScope: decides whether a name belongs to DuckDB or to the cluster. DuckDB's own objects take
// precedence. Lives on: the engine's thread, while no result is open.
#pragma once

#include "sql/duckdb_session.h"
#include "sql/rewrite/rewrite.h"
#include "sql/sql_catalog.h"

namespace strom::sql {

class SqlNameScope final : public NameResolver {
 public:
  // Both outlive the scope.
  SqlNameScope(DuckdbSession& session, SqlCatalog& catalog) : session_(session), catalog_(catalog) {}

  Result<std::optional<ClusterTable>> table(const SqlName& name) override;
  Result<std::optional<ClusterTable>> stored_view(const SqlName& name) override;
  std::vector<std::string> view_copies() const override { return catalog_.session_views().copy_names(); }
  Result<bool> is_duckdb_table(const SqlName& name) override { return session_.has_table(name); }
  Result<std::optional<std::string>> database(const SqlName& name) override;
  std::optional<std::string> current_database() const override;

  // Returns the text that DuckDB is to run for the statement.
  Result<std::string> rewrite(const std::string& text, const SqlTokens& tokens);
  // Runs a USE statement.
  Result<SqlResult> use(const std::string& text, const SqlTokens& tokens);
  // Whether the statement may set DuckDB's search path in another way than by USE.
  static bool sets_search_path(const SqlTokens& tokens);
  // Runs such a statement. A path that leaves the default schema counts as USE of one of DuckDB's.
  Result<SqlResult> set_search_path(const std::string& text, const columnar::Batch& parameters);

 private:
  DuckdbSession& session_;
  SqlCatalog& catalog_;
};

}  // namespace strom::sql
