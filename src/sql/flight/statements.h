// FlightStatements: describes and runs the statements of Flight SQL clients, by key or in query workers.
// Calls block; any thread. Errors have the codes of query_errors.h.
#pragma once

#include <condition_variable>
#include <list>

#include "columnar/batch.h"
#include "serve/workers/pool.h"
#include "sql/flight/messages.h"
#include "sql/flight/server.h"
#include "sql/flight/warnings.h"

namespace strom::sql {

// The client of one call.
struct FlightCaller {
  client::BasicCredentials user;
  std::string database;  // of unqualified table names
  std::string time_zone = "UTC";
  bool allows_incomplete = false;  // It reads warnings, so a result that lacks rows need not be an error.
  std::function<bool()> cancelled;
  std::shared_ptr<FlightWarnings> warnings;
};

// A stream must not outlive the call that made it.
struct FlightRows {
  columnar::SchemaPtr schema;
  columnar::BatchStream batches;
};

struct FlightDescription {
  bool writes = false;
  columnar::SchemaPtr result;  // It has no fields for a write, or if the columns depend on a parameter.
  columnar::SchemaPtr parameters;
};

class FlightKeyQueries;

class FlightStatements {
 public:
  // The right to upload and run one write, until it is destroyed or the time limit has passed. A client that
  // stalls therefore blocks other writes for that long at most.
  using Turn = std::shared_ptr<const std::chrono::steady_clock::time_point>;

  explicit FlightStatements(const FlightOptions& options);
  ~FlightStatements();

  // These two never write.
  Result<FlightDescription> describe(const FlightCaller& caller, const StatementHandle& statement);
  Result<FlightRows> query(const FlightCaller& caller, const StatementHandle& statement);
  // Runs the statement once for each parameter row, and returns the number of acknowledged rows. Waits for a
  // turn unless it is given one.
  Result<int64_t> update(const FlightCaller& caller, const StatementHandle& statement, Turn turn = nullptr);

  // The turn points to the time at which it ends.
  Result<Turn> wait_for_turn(const FlightCaller& caller);

 private:
  Result<FlightRows> run(const FlightCaller& caller, const StatementHandle& statement,
                         serve::WorkerRequest::Action action);

  const FlightOptions& options_;
  serve::WorkerPool workers_;
  std::unique_ptr<FlightKeyQueries> keys_;
  std::mutex mutex_;
  std::condition_variable turn_ended_;
  std::list<std::chrono::steady_clock::time_point> turns_;
};

}  // namespace strom::sql
