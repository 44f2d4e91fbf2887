// StatementHook: takes over the statements that DuckDB cannot run, such as writes to the cluster's tables. It
// sees each statement before DuckDB and the sandbox check do. Lives on: the engine's thread.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "sql/sql_catalog.h"
#include "sql/sql_engine.h"
#include "sql/sql_tokens.h"

namespace strom::sql {

// What the engine offers to a hook while that handles a statement.
class StatementContext {
 public:
  virtual ~StatementContext() = default;

  virtual const SqlOptions& options() const = 0;
  virtual SqlCatalog& catalog() = 0;
  // Runs or binds a query as if the user had sent it, under the sandbox check and with the parameter values
  // of the statement. Hooks do not see it, and a cancellation stays in effect.
  virtual Result<SqlResult> query(const std::string& text) = 0;
  virtual Result<SqlDescription> describe_query(const std::string& text) = 0;
  // The parameter values of the statement, or null. A query must use all of them.
  virtual columnar::Batch& parameters() = 0;
  // Whether DuckDB itself has a table or view of this name. No result may be open.
  virtual Result<bool> is_local(const SqlName& name) = 0;
  // The path that the name has in the cluster, whether or not that table exists. Nullopt if the name is in a
  // catalog or schema of DuckDB, or is unqualified after USE of one. No result may be open.
  virtual Result<std::optional<model::TablePath>> resolve(const SqlName& name) = 0;
};

// While this exists, the context's queries get no parameter values.
class WithoutParameters {
 public:
  explicit WithoutParameters(StatementContext& context)
      : context_(context), saved_(std::exchange(context.parameters(), nullptr)) {}
  WithoutParameters(const WithoutParameters&) = delete;
  ~WithoutParameters() { context_.parameters() = std::move(saved_); }

 private:
  StatementContext& context_;
  columnar::Batch saved_;
};

class StatementHook {
 public:
  virtual ~StatementHook() = default;

  // Both return nullopt to leave the statement to DuckDB.
  virtual Result<std::optional<SqlResult>> execute(const std::string& statement) = 0;
  virtual Result<std::optional<SqlDescription>> describe(const std::string& statement) = 0;
};

}  // namespace strom::sql
