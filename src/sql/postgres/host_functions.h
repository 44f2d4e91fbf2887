// The parts of PostgreSQL's functions that DuckDB lacks. They take and return text, so that DuckDB needs only
// one function for all: strom_pg('name', argument…). Pure; any thread.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "pgwire/sqlstate.h"

namespace strom::sql::postgres {

inline constexpr std::string_view kHostFunction = "strom_pg";

using HostArguments = std::span<const std::optional<std::string_view>>;
using HostResult = Result<std::optional<std::string>>;

struct HostFunction {
  std::string_view name;
  size_t arguments;  // the least number
  HostResult (*call)(HostArguments arguments);
  bool takes_nulls = false;  // Otherwise a null argument gives null without a call.
};

// Null if there is none. Users can call strom_pg too, so each function accepts any text.
const HostFunction* find_host_function(std::string_view name);

// An error passes through DuckDB as text, so its message starts with the SQLSTATE in brackets.
inline constexpr ErrorCode kRaised = ErrorCode::kInvalidScanRequest;
inline Error raised(std::string_view sqlstate, std::string_view message) {
  return make_error(kRaised, "[{}] {}", sqlstate, message);
}
inline HostResult host_value(std::string text) { return std::optional(std::move(text)); }

std::span<const HostFunction> host_number_functions();
std::span<const HostFunction> host_math_functions();
std::span<const HostFunction> host_text_functions();
std::span<const HostFunction> host_json_functions();

// The scale of a quotient of numerics, each given by its digits without leading zeros and by its scale.
int quotient_scale(std::string_view a, int a_scale, std::string_view b, int b_scale);
// The number of capturing groups of a regular expression.
int regex_groups(std::string_view pattern);

}  // namespace strom::sql::postgres
