#include "sql/sandbox_protocol.h"

#include <algorithm>
#include <array>

#include "json/json.h"
#include "sql/query_errors.h"

namespace strom::sql {

namespace {

constexpr std::array<std::pair<ErrorCode, std::string_view>, 6> kErrorKinds{{
    {kQueryInvalid, "invalid"},
    {kQueryInterrupted, "timeout"},
    {kQueryOutOfMemory, "memory"},
    {kQueryFailed, "failed"},
    {kQueryDenied, "denied"},
    {kQueryLoginFailed, "login"},
}};

// These are in the order of SandboxRequest::Action.
constexpr std::array<std::string_view, 3> kSandboxActions{"query", "update", "describe"};

std::string json_line(const json::Sorted& document) { return json::print(document) + '\n'; }

Result<std::string> string_member(const json::Sorted& object, const char* name,
                                  std::optional<std::string> fallback) {
  const auto found = object.find(name);
  if (found == object.end() && fallback) return *std::move(fallback);
  if (found != object.end() && found->is_string()) return found->get<std::string>();
  return make_error(kQueryInvalid, "invalid query request: expected a string in \"{}\"", name);
}

Result<int64_t> integer_member(const json::Sorted& object, const char* name, int64_t fallback, int64_t min,
                               int64_t max) {
  const auto found = object.find(name);
  if (found == object.end()) return fallback;
  if (found->is_number_integer() && found->get<int64_t>() >= min && found->get<int64_t>() <= max) {
    return found->get<int64_t>();
  }
  return make_error(kQueryInvalid, "invalid query request: expected an integer from {} to {} in \"{}\"", min,
                    max, name);
}

}  // namespace

std::string SandboxRequest::to_json() const {
  auto keys = json::Sorted::object();
  for (const auto& [key, value] : options) keys[key] = value;
  return json_line({{"sql", sql},
                    {"server", server},
                    {"database", database},
                    {"row_limit", row_limit},
                    {"time_limit_ms", time_limit.count()},
                    {"memory_limit_bytes", memory_limit_bytes},
                    {"scan_memory_bytes", scan_memory_bytes},
                    {"format", arrow ? "arrow" : "json"},
                    {"write", write},
                    {"action", kSandboxActions.at(static_cast<size_t>(action))},
                    {"parameter_bytes", parameter_bytes},
                    {"options", std::move(keys)}});
}

Result<SandboxRequest> SandboxRequest::parse_json(std::string_view text) {
  if (text.size() > kMaxSandboxRequestBytes) {
    return make_error(kQueryInvalid, "the query request exceeds {} bytes", kMaxSandboxRequestBytes);
  }
  const json::Sorted document = json::parse_or_null(text);
  if (!document.is_object())
    return make_error(kQueryInvalid, "invalid query request: expected a JSON object");
  SandboxRequest request;
  request.sql = STROM_TRY(string_member(document, "sql", std::nullopt));
  request.server = STROM_TRY(string_member(document, "server", std::nullopt));
  request.database = STROM_TRY(string_member(document, "database", request.database));
  request.arrow = STROM_TRY(string_member(document, "format", "json")) == "arrow";
  request.row_limit = STROM_TRY(integer_member(document, "row_limit", request.row_limit, 0, INT32_MAX));
  request.time_limit = Millis(STROM_TRY(
      integer_member(document, "time_limit_ms", request.time_limit.count(), 1, kMaxSandboxTime.count())));
  request.memory_limit_bytes = STROM_TRY(integer_member(
      document, "memory_limit_bytes", request.memory_limit_bytes, kMinSandboxMemoryBytes, int64_t{1} << 50));
  request.scan_memory_bytes = STROM_TRY(integer_member(
      document, "scan_memory_bytes", request.scan_memory_bytes, kMinSandboxMemoryBytes, int64_t{1} << 50));
  request.parameter_bytes =
      STROM_TRY(integer_member(document, "parameter_bytes", 0, 0, kMaxSandboxParameterBytes));
  if (const auto write = document.find("write"); write != document.end()) {
    if (!write->is_boolean())
      return make_error(kQueryInvalid, "invalid query request: expected true or false in \"write\"");
    request.write = write->get<bool>();
  }
  const auto* action =
      std::ranges::find(kSandboxActions, STROM_TRY(string_member(document, "action", "query")));
  if (action == kSandboxActions.end() || (action != kSandboxActions.begin() && !request.arrow)) {
    return make_error(kQueryInvalid,
                      "invalid query request: expected query in \"action\", or update or describe with the "
                      "format arrow");
  }
  request.action = static_cast<Action>(action - kSandboxActions.begin());
  const auto options = document.find("options");
  if (options == document.end()) return request;
  if (!options->is_object()) {
    return make_error(kQueryInvalid, "invalid query request: expected an object in \"options\"");
  }
  for (const auto& item : options->items()) {
    request.options.set(item.key(), STROM_TRY(string_member(*options, item.key().c_str(), std::nullopt)));
  }
  return request;
}

std::string sandbox_error_json(const Error& error) {
  std::string_view kind = "failed";
  for (const auto& [code, name] : kErrorKinds) {
    if (code == error.code) kind = name;
  }
  return json_line({{"error", {{"kind", kind}, {"message", error.message}}}});
}

std::optional<Error> parse_sandbox_error(std::string_view text) {
  const json::Sorted document = json::parse_or_null(text);
  const auto error = document.find("error");
  if (error == document.end()) return std::nullopt;
  const auto kind = string_member(*error, "kind", std::nullopt);
  const auto message = string_member(*error, "message", std::nullopt);
  for (const auto& [code, name] : kErrorKinds) {
    if (kind.ok() && message.ok() && name == *kind) return Error{code, *message};
  }
  return std::nullopt;
}

}  // namespace strom::sql
