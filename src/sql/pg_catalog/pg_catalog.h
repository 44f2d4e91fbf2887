// PgCatalog: pg_catalog and information_schema for the PostgreSQL port. They are views and macros of DuckDB
// over ClusterObjects. Each is created when a statement first names it, so other statements pay nothing.
// Lives on: the worker's thread.
#pragma once

#include <set>

#include "sql/duckdb_session.h"
#include "sql/pg_catalog/cluster_objects.h"
#include "sql/postgres/system_catalog.h"
#include "sql/sql_catalog.h"

namespace strom::sql {

struct PgDefinition;

class PgCatalog final : public SystemCatalog {
 public:
  // Both outlive the catalog.
  PgCatalog(DuckdbSession& session, SqlCatalog& catalog)
      : session_(session), catalog_(catalog), objects_(catalog) {}

  // Forgets what the previous request has seen of the cluster.
  void begin_request(const pgwire::WorkerRequest& request) { objects_.begin_request(request); }

  Result<std::optional<std::string>> relation(const SqlName& name) override;
  Result<std::optional<std::string>> function(const CatalogCall& call) override;
  void note_schema_filter(std::string_view sql) override { objects_.note_schema_filter(sql); }
  bool is_visible(const SqlName& relation) override;
  pgwire::Oid table_oid(const SqlName& table) override;
  Result<std::optional<std::vector<std::string>>> enum_labels(std::string_view name) override;
  Result<std::string> oid_of_name(std::string_view type, const std::string& name_sql,
                                  const std::optional<std::string>& literal) override;
  Result<std::string> name_of_oid(std::string_view type, const std::string& oid_sql) override;

 private:
  Status register_functions();
  Status create(const PgDefinition& definition);

  DuckdbSession& session_;
  SqlCatalog& catalog_;
  ClusterObjects objects_;
  bool has_functions_ = false;
  std::set<const PgDefinition*> created_;
};

}  // namespace strom::sql
