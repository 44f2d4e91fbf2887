// DuckdbSession: one in-memory DuckDB instance and its connection. It knows nothing of the cluster. One
// thread, except for interrupt() and progress().
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sql/duckdb_api.h"
#include "sql/sql_engine.h"
#include "sql/sql_tokens.h"

namespace strom::sql {

using DuckdbStatement = DuckdbOwner<duckdb_v2_sql_statement_handle>;

struct DuckdbSettings {
  // A locked instance has no network, extensions or files except those that it spills, and its settings
  // cannot be changed.
  bool locked = false;
  int64_t memory_bytes = 0;  // 0 is DuckDB's default.
  std::string spill_directory = {};
  int64_t spill_bytes = 0;  // This applies to a locked instance.
};

class DuckdbSession {
 public:
  // Loads DuckDB if necessary. No user's SQL may reach the session before configure() has succeeded.
  static Result<std::unique_ptr<DuckdbSession>> create();
  // Call it once.
  Status configure(const DuckdbSettings& settings);
  // Replaces the connection, and with it the session's settings, seed and temporary objects, and the
  // replacement scans of other classes. Functions belong to the instance, and stay.
  Status reconnect();
  // A query can register these in the instance, even if that is locked.
  Result<bool> has_external_resources();
  // This works in a locked instance too, and lasts until reconnect().
  Status set_time_zone(const std::string& name);

  duckdb_v2_connection_handle connection() const { return connection_.get(); }

  // The tokens lack comments. `unterminated` is set if a string or comment is open at the end.
  Result<SqlTokens> tokenize(std::string_view text, bool* unterminated = nullptr);
  // Returns the first statement of the text.
  Result<DuckdbStatement> parse(const std::string& text);
  static Result<DUCKDB_V2_STATEMENT_TYPE> type_of(const DuckdbStatement& statement);
  // Returns DuckDB's names of the result's types, or none if they are known only at execution.
  Result<std::vector<std::string>> bind(const DuckdbStatement& statement);
  // The same with the columns' names.
  Result<std::vector<BoundColumn>> columns(const DuckdbStatement& statement);
  Result<SqlDescription> describe(const DuckdbStatement& statement);
  // Runs the statement up to its first rows. `types` is the result of bind(), or empty for Arrow's names.
  // SqlEngine::execute() describes `parameters`.
  Result<SqlResult> run(const DuckdbStatement& statement, std::vector<std::string> types = {},
                        const columnar::Batch& parameters = nullptr);
  // Runs Strom's own SQL to its end, and returns the strings in the result's first column.
  Result<std::vector<std::string>> strings(const std::string& text);

  // Whether DuckDB's own catalogs have a table or view of this name.
  Result<bool> has_table(const SqlName& name);
  // Whether this is the name of one of DuckDB's catalogs, or of a schema in its search path's catalogs.
  Result<bool> has_schema(const std::string& name);

  std::optional<double> progress();
  // This is also safe in a signal handler.
  void interrupt() { interrupt_(connection_.get(), nullptr); }

 private:
  using ContextUser = std::function<Status(duckdb_v2_context_handle)>;
  using Value = DuckdbOwner<duckdb_v2_value_handle>;

  // A table name that is being bound, and what to do if DuckDB does not know it.
  struct Probe {
    SqlName name;
    ContextUser use;
    std::optional<Status> outcome = std::nullopt;
  };

  DuckdbSession() = default;
  Status start();
  Status bind_probe(Probe& probe);
  Status answer_probe(duckdb_v2_replacement_scan_info_handle info, duckdb_v2_context_handle context);
  // DuckDB converts from and to Arrow only with a context, which it hands only to callbacks.
  Status with_context(ContextUser use);
  Result<std::vector<Value>> import_row(const columnar::Batch& row);

  Probe* probe_ = nullptr;
  DuckdbOwner<duckdb_v2_environment_handle> environment_ = STROM_DUCKDB_OWNER(environment);
  DuckdbOwner<duckdb_v2_instance_handle> instance_ = STROM_DUCKDB_OWNER(instance);
  DuckdbOwner<duckdb_v2_connection_handle> connection_ = STROM_DUCKDB_OWNER(connection);
  // has_external_resources() runs after every request, so its statement stays prepared.
  DuckdbOwner<duckdb_v2_connection_handle> check_connection_ = STROM_DUCKDB_OWNER(connection);
  DuckdbOwner<duckdb_v2_prepared_statement_handle> resource_check_ = STROM_DUCKDB_OWNER(prepared_statement);
  // Resolved ahead, because a signal handler must not call dlsym().
  decltype(&duckdb_v2_connection_interrupt) interrupt_ = STROM_DUCKDB(connection_interrupt);
};

}  // namespace strom::sql
