// SystemCatalog: the names of PostgreSQL's own catalog, for the translator of its dialect. Lives on: the
// worker's thread.
//
// Names arrive folded to lower case unless they were quoted. Arguments and results are in DuckDB's dialect,
// and are not translated again. A result must be usable as an operand, so it needs parentheses unless it is a
// call or a literal.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "pgwire/types.h"
#include "sql/sql_tokens.h"

namespace strom::sql {

// Only the catalog has columns of these two types, and they are always sent as text.
inline constexpr pgwire::Oid kInt2Vector = 22;
inline constexpr pgwire::Oid kOidVector = 30;

struct CatalogCall {
  SqlName name;                        // without a leading pg_catalog
  std::vector<std::string> arguments;  // A value of a reg* type is its OID.
  bool in_from = false;                // The result is then a table function or a query in parentheses.
};

class SystemCatalog {
 public:
  virtual ~SystemCatalog() = default;

  // Returns a query in parentheses for a name in FROM, such as pg_class or information_schema.tables, or
  // nothing if the name is not the catalog's. The translator adds the alias.
  virtual Result<std::optional<std::string>> relation(const SqlName& name) = 0;
  // Returns the SQL for a call, or nothing if the function is not the catalog's. It takes precedence over the
  // translator's functions, which include current_setting, current_schema, current_schemas, current_database,
  // current_catalog, current_user, session_user, pg_backend_pid, pg_typeof and version.
  virtual Result<std::optional<std::string>> function(const CatalogCall& call) = 0;

  // Gets each condition by which the statement selects schemas by their names.
  virtual void note_schema_filter(std::string_view /*sql*/) {}

  // Whether the user may describe a table or view of this schema and name.
  virtual bool is_visible(const SqlName& /*relation*/) { return true; }
  // The OID of a table of the cluster that the statement has bound, or 0 for any other name.
  virtual pgwire::Oid table_oid(const SqlName& table) = 0;
  // Returns the labels of the catalog's enum of this name, or nothing unless there is exactly one such list.
  virtual Result<std::optional<std::vector<std::string>>> enum_labels(std::string_view /*name*/) {
    return std::optional<std::vector<std::string>>();
  }

  // A value of `type` (regclass, regtype, regnamespace, regproc, regrole, …) is its OID as a BIGINT. These
  // return SQL that converts from and to a VARCHAR. `literal` is the name if it is a constant.
  virtual Result<std::string> oid_of_name(std::string_view type, const std::string& name_sql,
                                          const std::optional<std::string>& literal) = 0;
  virtual Result<std::string> name_of_oid(std::string_view type, const std::string& oid_sql) = 0;
};

}  // namespace strom::sql
