// FlightStatements: describes and runs the statements of Flight SQL clients, a limited number at a time.
// Calls block; any thread. Errors have the codes of query_errors.h.
#pragma once

#include <condition_variable>
#include <list>

#include "columnar/batch.h"
#include "process/standby.h"
#include "sql/flight/messages.h"
#include "sql/flight/server.h"

namespace strom::sql {

// The client of one call.
struct FlightCaller {
  client::BasicCredentials user;
  std::string database;  // of unqualified table names
  std::function<bool()> cancelled;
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

class FlightStatements {
 public:
  // The right to run one statement, until it is destroyed or the time limit has passed. A client that stalls
  // therefore blocks others for that long at most.
  using Turn = std::shared_ptr<const std::chrono::steady_clock::time_point>;

  explicit FlightStatements(const FlightOptions& options) : options_(options) {}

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
                         serve::WorkerRequest::Action action, Turn turn = nullptr);

  const FlightOptions& options_;
  // Clients prepare a statement and then run it, which takes two processes.
  process::Standby standby_{2};
  std::mutex mutex_;
  std::condition_variable turn_ended_;
  std::list<std::chrono::steady_clock::time_point> turns_;
};

}  // namespace strom::sql
