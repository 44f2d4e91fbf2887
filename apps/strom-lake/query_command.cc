// strom-lake query: runs one query in the sandbox, for the console and for Flight SQL. The pipe protocol is
// in src/query/README.md.
#include <fstream>
#include <mutex>
#include <thread>

#include <arrow/record_batch.h>
#include <arrow/type.h>
#include <nlohmann/json.hpp>
#include <unistd.h>

#include "async/resource_limits.h"
#include "async/thread_worker.h"
#include "base/logging.h"
#include "batch_sink.h"
#include "printed_values.h"
#include "query/sandbox_protocol.h"
#include "query/sql_engine.h"
#include "query_source.h"
#include "rpc/login_properties.h"
#include "subcommands.h"
#include "text/value_text.h"

namespace strom::app {

namespace {

using query::SandboxRequest;

constexpr size_t kMaxResponseBytes = size_t{16} << 20;
constexpr size_t kBytesPerCell = 4;  // quotes and comma, or null
constexpr Millis kWatchInterval{10};

// Writes the response, or the error, and ends the process. Only the first caller gets to write.
[[noreturn]] void end_query(const SandboxRequest& request, const Result<std::string>& response) {
  static std::mutex first;
  first.lock();
  if (request.arrow && !response.ok()) {
    (void)write_out(stderr, query::sandbox_error_json(response.error()));
    _exit(2);
  }
  const std::string text = response.ok() ? *response : query::sandbox_error_json(response.error());
  _exit(write_out(stdout, text).ok() ? 0 : 1);
}

// Resident memory without mapped files.
int64_t anonymous_bytes() {
  int64_t size = 0;
  int64_t resident = 0;
  int64_t files = 0;
  std::ifstream("/proc/self/statm") >> size >> resident >> files;
  return (resident - files) * sysconf(_SC_PAGESIZE);
}

Error memory_exceeded(const SandboxRequest& request) {
  return make_error(query::kQueryOutOfMemory,
                    "the query exceeded its memory limit of {}; simplify it, or run it with strom sql",
                    format_memory_size(request.memory_limit_bytes));
}

// DuckDB neither counts all its memory nor checks for interrupts everywhere, so the limits end the process.
[[noreturn]] void enforce_limits(const SandboxRequest& request, pid_t parent) {
  const auto deadline = std::chrono::steady_clock::now() + request.time_limit;
  while (true) {
    std::this_thread::sleep_for(kWatchInterval);
    if (getppid() != parent) _exit(1);
    if (anonymous_bytes() > request.memory_limit_bytes + request.scan_memory_bytes) {
      end_query(request, memory_exceeded(request));
    }
    if (std::chrono::steady_clock::now() < deadline) continue;
    end_query(request,
              make_error(query::kQueryInterrupted,
                         "the query exceeded its time limit of {}; narrow it, or run it with strom sql",
                         format_duration(request.time_limit)));
  }
}

Result<nlohmann::json> json_response(query::SqlResult& result, int64_t row_limit) {
  using nlohmann::json;
  json response{{"columns", json::array()}, {"rows", json::array()}, {"truncated", true}};
  std::vector<model::DataType> types;
  for (const auto& field : result.schema->fields()) {
    response["columns"].push_back({{"name", field->name()}, {"type", result.types[types.size()]}});
    types.push_back(printed_type(*field->type()));
  }
  json& rows = response["rows"];
  size_t bytes = 0;
  while (const columnar::Batch batch = STROM_TRY(result.rows())) {
    for (int64_t row = 0; row < batch->num_rows(); ++row) {
      if (std::ssize(rows) == row_limit) return response;
      json cells = json::array();
      for (const auto& column : batch->columns()) {
        const format::Value value = printed_value(*column, row);
        std::string text = value.is_null() ? "" : text::value_text(value, types[cells.size()]);
        bytes += text.size() + kBytesPerCell;
        cells.push_back(value.is_null() ? json() : json(std::move(text)));
      }
      if (bytes > kMaxResponseBytes) return response;
      rows.push_back(std::move(cells));
    }
  }
  response["truncated"] = false;
  return response;
}

// The JSON response, or nothing after an Arrow stream.
Result<std::string> answer(const SandboxRequest& request, query::SqlEngine& engine) {
  const auto begin = std::chrono::steady_clock::now();
  const std::vector<std::string> statements = STROM_TRY(engine.split(request.sql)).statements;
  if (statements.size() != 1) {
    return make_error(query::kQueryInvalid, "expected one SQL statement, found {}", statements.size());
  }
  query::SqlResult result = STROM_TRY(engine.execute(statements.front()));
  if (request.arrow) {
    const auto sink = STROM_TRY(open_batch_sink(RowOutput::kArrowStream, result.schema));
    while (const columnar::Batch batch = STROM_TRY(result.rows())) STROM_TRY(sink->write(*batch));
    STROM_TRY(sink->finish());
    return std::string();
  }
  nlohmann::json response = STROM_TRY(json_response(result, request.row_limit));
  response["elapsed_ms"] =
      std::chrono::duration_cast<Millis>(std::chrono::steady_clock::now() - begin).count();
  return response.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + '\n';
}

[[noreturn]] void run_sandboxed(const SandboxRequest& request) {
  model::Properties options = request.options;
  const auto session =
      Session::open({.servers = request.server, .login = {.resolved = rpc::take_login(options)}});
  if (!session.ok()) end_query(request, query::query_failure(session.error()));
  const query::Source source{
      .runtime = (*session)->runtime(),
      .connection = (*session)->connection(),
      .options = std::move(options),
      .merge_bytes = std::min(size_t{64} << 20, static_cast<size_t>(request.scan_memory_bytes) / 2 /
                                                    async::read_resource_limits().cpu_cores),
      .delegated = true};
  const auto engine = query::SqlEngine::open(
      source, {.database = request.database, .sandbox = true, .memory_bytes = request.memory_limit_bytes});
  if (!engine.ok()) end_query(request, Error{query::kQueryFailed, engine.error().message});
  const Result<std::string> response = answer(request, **engine);
  // DuckDB's own message recommends settings that the sandbox has locked.
  end_query(request, response.code() == query::kQueryOutOfMemory ? memory_exceeded(request) : response);
}

[[noreturn]] void run_query_command() {
  const pid_t parent = getppid();
  set_log_level(LogLevel::kError);
  std::ofstream("/proc/self/oom_score_adj") << 1000;  // if memory runs out, the kernel spares the server
  std::string line;
  for (int c = 0;
       line.size() <= query::kMaxSandboxRequestBytes && (c = std::getchar()) != EOF && c != '\n';) {
    line += static_cast<char>(c);
  }
  const auto request = SandboxRequest::parse_json(line);
  if (!request.ok()) end_query({}, request.error());
  async::ThreadWorker watchdog(1, "limits");
  watchdog.submit([&] { enforce_limits(*request, parent); });
  run_sandboxed(*request);
}

}  // namespace

Command add_query_command(CLI::App& app) {
  app.add_subcommand("query", "Run one sandboxed query for the console or Flight SQL.")->group("");
  return []() -> int { run_query_command(); };
}

}  // namespace strom::app
