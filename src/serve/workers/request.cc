#include "serve/workers/request.h"

#include <algorithm>
#include <array>

#include "base/quantity.h"
#include "json/object.h"
#include "rpc/login_properties.h"
#include "serve/workers/errors.h"

namespace strom::serve {

namespace {

constexpr std::array<std::pair<ErrorCode, std::string_view>, 6> kWorkerErrorKinds{{
    {kQueryInvalid, "invalid"},
    {kQueryInterrupted, "timeout"},
    {kQueryOutOfMemory, "memory"},
    {kQueryFailed, "failed"},
    {kQueryDenied, "denied"},
    {kQueryLoginFailed, "login"},
}};

// These are in the order of WorkerRequest::Action.
constexpr std::array<std::string_view, 3> kWorkerActions{"query", "update", "describe"};

std::string worker_json_line(const json::Sorted& document) { return json::print(document) + '\n'; }

json::Sorted worker_json_strings(const model::Properties& properties) {
  auto object = json::Sorted::object();
  for (const auto& [key, value] : properties) object[key] = value;
  return object;
}

}  // namespace

std::string WorkerRequest::principal() const {
  model::Properties copy = options;
  const rpc::ClientSecurity login = rpc::take_login(copy);
  return fmt::format("{:?} {:?}", login.user, login.act_as);
}

std::string WorkerRequest::to_json() const {
  return worker_json_line({{"sql", sql},
                           {"server", server},
                           {"database", database},
                           {"row_limit", row_limit},
                           {"time_limit_ms", time_limit.count()},
                           {"memory_limit_bytes", memory_limit_bytes},
                           {"scan_memory_bytes", scan_memory_bytes},
                           {"spill_bytes", spill_bytes},
                           {"time_zone", time_zone},
                           {"format", format},
                           {"arguments", worker_json_strings(arguments)},
                           {"write", write},
                           {"log_in", log_in},
                           {"action", kWorkerActions.at(static_cast<size_t>(action))},
                           {"parameter_bytes", parameter_bytes},
                           {"options", worker_json_strings(options)}});
}

Result<WorkerRequest> WorkerRequest::parse_json(std::string_view text) {
  if (text.size() > kMaxWorkerRequestBytes) {
    return make_error(kQueryInvalid, "the query request exceeds {} bytes", kMaxWorkerRequestBytes);
  }
  const json::Sorted document = json::parse_or_null(text);
  if (!document.is_object())
    return make_error(kQueryInvalid, "invalid query request: expected a JSON object");
  constexpr json::Range kMemory{kMinWorkerMemoryBytes, int64_t{1} << 50};
  Status valid;
  const json::Object given(document, valid);
  WorkerRequest request{.sql = given.text("sql"), .server = given.text("server")};
  request.database = given.optional_text("database").value_or(request.database);
  request.time_zone = given.optional_text("time_zone").value_or(request.time_zone);
  request.format = given.optional_text("format").value_or(request.format);
  for (const auto& [key, value] : given.strings("arguments")) request.arguments.set(key, value);
  request.row_limit = given.optional_int64("row_limit", {0, INT32_MAX}).value_or(request.row_limit);
  if (const auto limit = given.optional_int64("time_limit_ms", {1, kMaxWorkerTime.count()}))
    request.time_limit = Millis(*limit);
  request.memory_limit_bytes =
      given.optional_int64("memory_limit_bytes", kMemory).value_or(request.memory_limit_bytes);
  request.scan_memory_bytes =
      given.optional_int64("scan_memory_bytes", kMemory).value_or(request.scan_memory_bytes);
  request.spill_bytes = given.optional_int64("spill_bytes", {0, INT64_MAX}).value_or(0);
  request.parameter_bytes =
      given.optional_int64("parameter_bytes", {0, kMaxWorkerParameterBytes}).value_or(0);
  request.log_in = given.optional_boolean("log_in").value_or(false);
  request.write = given.optional_boolean("write").value_or(false);
  for (const auto& [key, value] : given.strings("options")) request.options.set(key, value);
  const auto* action = std::ranges::find(kWorkerActions, given.optional_text("action").value_or("query"));
  if (!valid.ok()) return make_error(kQueryInvalid, "invalid query request: {}", valid.error().message);
  if (action == kWorkerActions.end() || (action != kWorkerActions.begin() && request.format == "json")) {
    return make_error(kQueryInvalid,
                      "invalid query request: expected query in \"action\", or update or describe with the "
                      "format arrow");
  }
  request.action = static_cast<Action>(action - kWorkerActions.begin());
  return request;
}

Error time_limit_error(Millis limit) {
  return make_error(kQueryInterrupted,
                    "the query exceeded its time limit of {}; narrow it, or run it with strom sql",
                    format_duration(limit));
}

Error cancellation_error() { return {kQueryInterrupted, "the query was cancelled"}; }

std::string worker_error_json(const Error& error) {
  std::string_view kind = "failed";
  for (const auto& [code, name] : kWorkerErrorKinds) {
    if (code == error.code) kind = name;
  }
  return worker_json_line({{"error", {{"kind", kind}, {"message", error.message}}}});
}

std::optional<Error> parse_worker_error(std::string_view text) {
  const json::Sorted document = json::parse_or_null(text);
  const json::Sorted& error = json::member(document, "error");
  for (const auto& [code, name] : kWorkerErrorKinds) {
    if (name == json::text_member(error, "kind") && json::member(error, "message").is_string())
      return Error{code, json::text_member(error, "message")};
  }
  return std::nullopt;
}

}  // namespace strom::serve
