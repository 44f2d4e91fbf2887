// The messages between `strom-lake query` and its parent, as in docs/formats/query-process.md. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/result.h"
#include "model/properties.h"

namespace strom::sql {

inline constexpr size_t kMaxSandboxRequestBytes = size_t{1} << 20;
inline constexpr int64_t kMaxSandboxParameterBytes = int64_t{64} << 20;
inline constexpr int64_t kMinSandboxMemoryBytes = int64_t{16} << 20;
inline constexpr Millis kMaxSandboxTime = std::chrono::hours(24 * 7);
// How long a write that is stopped may wait for the rows in flight.
inline constexpr Millis kSandboxWriteGrace{5'000};

struct SandboxRequest {
  enum class Action : uint8_t { kQuery, kUpdate, kDescribe };

  std::string sql;
  std::string server;
  std::string database = "fluss";
  int64_t row_limit = 1000;  // not for Arrow
  Millis time_limit{30'000};
  int64_t memory_limit_bytes = int64_t{1} << 30;
  int64_t scan_memory_bytes = int64_t{256} << 20;  // on top of DuckDB's limit
  bool arrow = false;                              // an Arrow stream instead of JSON
  model::Properties options = {};
  bool write = false;
  Action action = Action::kQuery;  // The others need `arrow`.
  int64_t parameter_bytes = 0;     // The size of the Arrow IPC stream that follows the request.

  std::string to_json() const;
  // kQueryInvalid names the member.
  static Result<SandboxRequest> parse_json(std::string_view json);
};

// `error` has a code of query_errors.h.
std::string sandbox_error_json(const Error& error);
std::optional<Error> parse_sandbox_error(std::string_view json);

}  // namespace strom::sql
