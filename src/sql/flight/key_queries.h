// FlightKeyQueries: answers Flight SQL's queries by key in this process, with the Arrow types that DuckDB
// gives them. Calls block; any thread. They return nothing if a worker must run the statement. Errors have
// the codes of query_errors.h.
#pragma once

#include <memory>
#include <optional>

#include "sql/flight/statements.h"

namespace strom::sql {

class FlightKeyQueries {
 public:
  // `options` outlive it.
  explicit FlightKeyQueries(const FlightOptions& options);
  ~FlightKeyQueries();

  Result<std::optional<FlightDescription>> describe(const FlightCaller& caller,
                                                    const StatementHandle& statement);
  // Runs the query once for each parameter row.
  Result<std::optional<FlightRows>> query(const FlightCaller& caller, const StatementHandle& statement);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace strom::sql
