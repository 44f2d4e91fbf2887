#include "http/api/sql.h"

#include "base/logging.h"
#include "http/api/call.h"
#include "json/object.h"
#include "model/store_settings.h"
#include "process/executable.h"
#include "process/memory_shares.h"
#include "rpc/login_properties.h"

namespace strom::http {

namespace {

// The child stops at 16 MiB of values, which JSON escapes can enlarge.
constexpr size_t kMaxQueryOutputBytes = 64 << 20;
// A write that is stopped waits up to 5 seconds for the rows in flight, so that it can report their count.
constexpr Millis kWriteGrace{7'000};
// The child of a write applies the time limit itself, because its error then names the limit.
constexpr Millis kWriteHeadStart{1'000};
constexpr std::string_view kUnknownOutcome =
    "; if the statement writes, some of its changes may have been made";

using json::member;

std::string query_input(const Host& host, const Options& options, const Request& request,
                        const std::string& sql) {
  Json passed = {{"remote.data.dir", options.get(option::kRemoteDataDir)}};
  for (const auto& [key, value] : model::lake_settings(options)) passed[key] = value;
  model::Properties login;
  rpc::put_login(login_of(host, request), login);
  for (const auto& [key, value] : login) passed[key] = value;
  const process::QueryMemory memory = process::http_query_memory(host.memory_bytes, options);
  return json_response({{"sql", sql},
                        {"server", child_bootstrap_address(host).to_string()},
                        {"row_limit", options.get(option::kHttpSqlMaxRows)},
                        {"time_limit_ms", options.get(option::kHttpSqlTimeout).count()},
                        {"memory_limit_bytes", memory.operator_bytes},
                        {"scan_memory_bytes", memory.scan_bytes},
                        {"write", host.options.get(option::kHttpSqlWrite)},
                        {"options", std::move(passed)}})
      .body;
}

Response query_crashed(const process::Captured& child, std::string_view caveat) {
  const std::string end = (child.exit.signaled ? "" : "exit ") + child.exit.to_string();
  log_warn("http", "SQL query process failed end=\"{}\" stderr={:?}", end, child.errors);
  return error_response(
      500,
      fmt::format("the query process ended with {} and without a result; see the server log{}", end, caveat));
}

Response query_response(const process::Captured& child, Millis elapsed, std::string_view caveat) {
  Json result = json::parse_or_null<Json>(child.output);
  if (const Json& error = member(result, "error"); member(error, "message").is_string()) {
    const Json& kind = member(error, "kind");
    return error_response(kind == "timeout"                     ? 504
                          : kind == "failed" || kind == "login" ? 503
                          : kind == "denied"                    ? 403
                                                                : 400,
                          member(error, "message").get<std::string>());
  }
  if (!child.exit.success() || !member(result, "columns").is_array() || !member(result, "rows").is_array())
    return query_crashed(child, caveat);
  for (Json& row : result["rows"]) {
    for (Json& cell : row) {
      if (auto* text = cell.get_ptr<std::string*>()) *text = cut_cell(std::move(*text));
    }
  }
  return json_response({{"columns", std::move(result["columns"])},
                        {"rows", std::move(result["rows"])},
                        {"truncated", member(result, "truncated") == true},
                        {"changed_rows", member(result, "changed_rows")},
                        {"warnings", result.contains("warnings") ? result["warnings"] : Json::array()},
                        {"elapsed_ms", elapsed.count()}});
}

}  // namespace

Result<std::string> sql_executable(const Host& host) {
  if (!host.options.get(option::kHttpSqlEnabled))
    return make_error(ErrorCode::kInvalidConfig, "SQL queries are disabled by strom.http.sql.enabled");
  return process::find_strom_lake(host.options.get(option::kLakeExecutable));
}

async::Task<Result<process::Captured>> SqlRunner::run_process(std::string executable, std::string input,
                                                              process::CaptureLimits limits) {
  if (!input.ends_with('\n')) input += '\n';
  if (const auto waiting = standby_.take(executable, input)) {
    auto captured = co_await process::capture(loop_, *waiting, limits);
    if (!captured.ok() || !process::Standby::missed_request(*waiting)) co_return captured;
  }
  co_return co_await process::capture(loop_, {{executable, "query"}, std::move(input), limits});
}

async::Task<Response> SqlRunner::run(const Request& request, async::StopSource& stop) {
  const auto executable = sql_executable(host_);
  if (!executable.ok()) co_return error_response(403, executable.error().message);
  // A browser sends this type across origins only after a preflight request, which this server never grants.
  const std::string_view type = request.header("content-type").value_or("");
  if (to_lower(split(type, ';').front()) != "application/json")
    co_return error_response(415, fmt::format("expected Content-Type application/json, found '{}'", type));
  const Json body = json::parse_or_null<Json>(request.body);
  if (!member(body, "sql").is_string() || body.size() != 1)
    co_return error_response(400, R"(invalid request body; expected {"sql": "SELECT ..."})");
  const auto options = co_await host_.current_options(loop_);
  if (!options.ok()) co_return error_response(503, options.error().message);
  if (running_ >= host_.options.get(option::kHttpSqlMaxConcurrent)) {
    co_return error_response(429,
                             fmt::format("the limit of {} running queries is reached; retry later or raise "
                                         "strom.http.sql.max-concurrent",
                                         running_));
  }

  const Millis timeout = host_.options.get(option::kHttpSqlTimeout);
  const bool write = host_.options.get(option::kHttpSqlWrite);
  const std::string_view caveat = write ? kUnknownOutcome : "";
  const async::Instant start = loop_.now();
  ++running_;
  const auto child = co_await run_process(
      *executable, query_input(host_, *options, request, member(body, "sql").get<std::string>()),
      {.max_bytes = kMaxQueryOutputBytes,
       .deadline = async::Deadline::after(loop_, write ? timeout + kWriteHeadStart : timeout, &stop),
       .grace = write ? kWriteGrace : Millis(0)});
  --running_;
  standby_.refill(process::capture_options({*executable, "query", "--wait"}));
  if (child.ok())
    co_return query_response(*child, std::chrono::duration_cast<Millis>(loop_.now() - start), caveat);
  if (stop.stop_requested()) co_return error_response(503, fmt::format("the query was cancelled{}", caveat));
  if (child.code() != ErrorCode::kRequestTimeOut) co_return error_response(500, child.error().message);
  co_return error_response(
      504, fmt::format("the query timed out after {} ms; raise strom.http.sql.timeout or use `strom sql`{}",
                       timeout.count(), caveat));
}

}  // namespace strom::http
