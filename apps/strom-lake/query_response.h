// Runs the statement of a sandbox request, and writes its result in the format of the pipe protocol.
#pragma once

#include <mutex>
#include <string>
#include <vector>

#include "query_limits.h"

namespace strom::app {

// Keeps the first 20 different warnings of a statement. Any thread.
class QueryWarnings {
 public:
  void add(const std::string& text);
  std::vector<std::string> all() const;

 private:
  mutable std::mutex mutex_;
  std::vector<std::string> texts_;
};

// Returns the JSON response, or an empty string after it has written an Arrow stream to standard output.
// `parameters` is an Arrow IPC stream, or empty.
Result<std::string> respond_to_query(const serve::WorkerRequest& request, const std::string& parameters,
                                     sql::SqlEngine& engine, QueryLimits& limits,
                                     const QueryWarnings& warnings);

}  // namespace strom::app
