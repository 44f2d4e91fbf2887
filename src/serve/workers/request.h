// WorkerRequest: one statement for `strom-lake query`, as in docs/formats/query-process.md. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/result.h"
#include "model/properties.h"

namespace strom::serve {

inline constexpr size_t kMaxWorkerRequestBytes = size_t{1} << 20;  // as JSON
inline constexpr int64_t kMaxWorkerParameterBytes = int64_t{64} << 20;
inline constexpr int64_t kMinWorkerMemoryBytes = int64_t{16} << 20;
inline constexpr Millis kMaxWorkerTime = std::chrono::hours(24 * 7);
// How long a write that is stopped may wait for the rows in flight.
inline constexpr Millis kWorkerWriteGrace{5'000};

struct WorkerRequest {
  enum class Action : uint8_t { kQuery, kUpdate, kDescribe };

  std::string sql;
  std::string server;
  std::string database = "fluss";  // of unqualified names
  std::string time_zone = "UTC";   // an IANA name; an unknown one fails the request
  // It names the code that runs the statement and writes the result: apps/strom-lake/query_formats.cc.
  std::string format = "json";
  // What else the format needs, such as session settings. Only the format reads them. Values are UTF-8;
  // binary data belongs in the request's parameters.
  model::Properties arguments = {};
  Action action = Action::kQuery;  // The format `json` has only kQuery.
  int64_t row_limit = 1000;        // Only the format `json` applies it.
  Millis time_limit{30'000};       // It starts when a worker takes the request. At most kMaxWorkerTime.
  bool write = false;
  model::Properties options = {};  // The lake's settings, and the login of rpc/login_properties.h.
  bool log_in = false;  // The worker verifies the login with a new connection instead of reusing one.

  // A pool sets these four.
  int64_t memory_limit_bytes = int64_t{1} << 30;
  int64_t scan_memory_bytes = int64_t{256} << 20;  // on top of DuckDB's limit
  int64_t spill_bytes = 0;
  int64_t parameter_bytes = 0;  // The size of the parameters that follow the request.

  // Identifies the user whose rights the statement has. It is no text for display.
  std::string principal() const;

  // One line, with its line feed.
  std::string to_json() const;
  // kQueryInvalid names the member.
  static Result<WorkerRequest> parse_json(std::string_view json);
};

Error time_limit_error(Millis limit);
Error cancellation_error();

// `error` has a code of errors.h.
std::string worker_error_json(const Error& error);
std::optional<Error> parse_worker_error(std::string_view json);

}  // namespace strom::serve
