#include "http/api/sql.h"

#include "http/api/call.h"
#include "http/api/key_sql.h"
#include "json/object.h"
#include "process/executable.h"
#include "serve/worker_request.h"

namespace strom::http {

namespace {

// The child stops at 16 MiB of values, which JSON escapes can enlarge.
constexpr size_t kMaxQueryOutputBytes = 64 << 20;

using json::member;

async::Task<Result<std::string>> read_query_output(serve::WorkerQuery& query, async::EventLoop& loop,
                                                   async::StopSource& stop) {
  std::string output;
  while (output.size() <= kMaxQueryOutputBytes) {
    const serve::WorkerFrame frame =
        STROM_CO_TRY(co_await query.next(loop, async::Deadline::until_stopped(stop)));
    if (frame.kind == serve::WorkerFrame::Kind::kEnd) co_return output;
    // The document has the warnings too.
    if (frame.kind == serve::WorkerFrame::Kind::kData) output += frame.payload;
  }
  co_return make_error(serve::kQueryWorkerDied, "the process wrote more than {} bytes", kMaxQueryOutputBytes);
}

Response query_response(Json result, async::Duration elapsed, const std::string& notice = {}) {
  if (!member(result, "columns").is_array() || !member(result, "rows").is_array())
    return error_response(500, "the query process responded without a result");
  if (!notice.empty()) result["warnings"].push_back(notice);
  Json body{{"columns", std::move(result["columns"])},
            {"rows", std::move(result["rows"])},
            {"truncated", member(result, "truncated") == true},
            {"changed_rows", member(result, "changed_rows")},
            {"warnings", result.contains("warnings") ? result["warnings"] : Json::array()},
            {"elapsed_ms", std::chrono::duration_cast<Millis>(elapsed).count()}};
  cut_long_cells(body);
  return json_response(body);
}

}  // namespace

Result<std::string> sql_executable(const serve::Host& host) {
  if (!host.options.get(option::kHttpSqlEnabled))
    return make_error(ErrorCode::kInvalidConfig, "SQL queries are disabled by strom.http.sql.enabled");
  return process::find_strom_lake(host.options.get(option::kLakeExecutable));
}

async::Task<Response> SqlRunner::run_in_worker(const Request& request, std::string sql, std::string notice,
                                               async::StopSource& stop) {
  const async::Instant start = loop_.now();
  auto work = co_await serve::worker_request(host_, loop_, login_of(host_, request));
  if (!work.ok()) co_return error_response(503, work.error().message);
  const Millis timeout = host_.options.get(option::kHttpSqlTimeout);
  const bool write = host_.options.get(option::kHttpSqlWrite);
  work->sql = std::move(sql);
  work->row_limit = host_.options.get(option::kHttpSqlMaxRows);
  work->time_limit = timeout;
  work->write = write;
  serve::WorkerQuery query =
      host_.workers->submit(serve::QueryInterface::kHttp, *std::move(work), {.client = request.peer});
  const Result<std::string> output = co_await read_query_output(query, loop_, stop);
  if (output.ok()) co_return query_response(json::parse_or_null<Json>(*output), loop_.now() - start, notice);
  if (output.code() == serve::kQueryInterrupted && stop.stop_requested())
    co_return error_response(503, output.error().message);
  // The error of a write has its count.
  if (output.code() == serve::kQueryInterrupted && !write && loop_.now() - start >= timeout) {
    co_return error_response(
        504, fmt::format("the query timed out after {} ms; raise strom.http.sql.timeout or use `strom sql`",
                         timeout.count()));
  }
  co_return error_response(status_of_query_error(output.error()), output.error().message);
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
  std::string sql = member(body, "sql").get<std::string>();
  const async::Instant start = loop_.now();
  serve::KeyQuery keyed(sql, {});
  const auto deadline = async::Deadline::after(loop_, host_.options.get(option::kHttpSqlTimeout), &stop);
  Result<Json> rows =
      co_await run_key_query(keyed, users_, request, host_.options.get(option::kHttpSqlMaxRows), deadline);
  if (!rows.ok()) co_return error_response(status_of_query_error(rows.error()), rows.error().message);
  if (!rows->is_null()) co_return query_response(*std::move(rows), loop_.now() - start);
  co_return co_await run_in_worker(request, std::move(sql), keyed.explanation(), stop);
}

int status_of_query_error(const Error& error) {
  switch (error.code) {
    case serve::kQueryInterrupted:
      return 504;
    case serve::kQueryFailed:
    case serve::kQueryLoginFailed:
      return 503;
    case serve::kQueryDenied:
      return 403;
    case serve::kQueryBusy:
      return 429;
    case serve::kQueryWorkerDied:
      return 500;
    default:
      return 400;
  }
}

}  // namespace strom::http
