#include "sql/sandbox_protocol.h"

#include <algorithm>
#include <array>

#include "json/object.h"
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
  constexpr json::Range kMemory{kMinSandboxMemoryBytes, int64_t{1} << 50};
  Status valid;
  const json::Object given(document, valid);
  SandboxRequest request{.sql = given.text("sql"), .server = given.text("server")};
  request.database = given.optional_text("database").value_or(request.database);
  request.arrow = given.optional_text("format") == "arrow";
  request.row_limit = given.optional_int64("row_limit", {0, INT32_MAX}).value_or(request.row_limit);
  if (const auto limit = given.optional_int64("time_limit_ms", {1, kMaxSandboxTime.count()}))
    request.time_limit = Millis(*limit);
  request.memory_limit_bytes =
      given.optional_int64("memory_limit_bytes", kMemory).value_or(request.memory_limit_bytes);
  request.scan_memory_bytes =
      given.optional_int64("scan_memory_bytes", kMemory).value_or(request.scan_memory_bytes);
  request.parameter_bytes =
      given.optional_int64("parameter_bytes", {0, kMaxSandboxParameterBytes}).value_or(0);
  request.write = given.optional_boolean("write").value_or(false);
  for (const auto& [key, value] : given.strings("options")) request.options.set(key, value);
  const auto* action = std::ranges::find(kSandboxActions, given.optional_text("action").value_or("query"));
  if (!valid.ok()) return make_error(kQueryInvalid, "invalid query request: {}", valid.error().message);
  if (action == kSandboxActions.end() || (action != kSandboxActions.begin() && !request.arrow)) {
    return make_error(kQueryInvalid,
                      "invalid query request: expected query in \"action\", or update or describe with the "
                      "format arrow");
  }
  request.action = static_cast<Action>(action - kSandboxActions.begin());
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
  const json::Sorted& error = json::member(document, "error");
  for (const auto& [code, name] : kErrorKinds) {
    if (name == json::text_member(error, "kind") && json::member(error, "message").is_string())
      return Error{code, json::text_member(error, "message")};
  }
  return std::nullopt;
}

}  // namespace strom::sql
