// strom-lake query: runs one query in the sandbox, for the console and for Flight SQL. The pipe protocol is
// in docs/formats/query-process.md.
#include <fstream>

#include <poll.h>
#include <unistd.h>

#include "async/resource_limits.h"
#include "async/thread_worker.h"
#include "base/logging.h"
#include "query/lake_pool.h"
#include "query_response.h"
#include "query_source.h"
#include "rpc/login_properties.h"
#include "subcommands.h"

namespace strom::app {

namespace {

using serve::WorkerRequest;

[[noreturn]] void run_sandboxed(const serve::WorkerRequest& request, const std::string& parameters,
                                QueryLimits& limits) {
  model::Properties options = request.options;
  const auto session =
      open_session({.servers = request.server, .login = {.resolved = rpc::take_login(options)}});
  if (!session.ok()) end_query(request, sql::query_failure(session.error()));
  QueryWarnings warnings;
  // The parent process has checked the settings, and deletes expired files. A misspelled key turns the cache
  // off rather than failing every query of a server.
  auto cache = lake_cache_settings(options);
  const size_t cores = async::read_resource_limits().cpu_cores;
  const lake::ReadCacheOptions reads{.disk = cache.ok() ? *std::move(cache) : process::CacheSettings(),
                                     .memory_bytes = request.scan_memory_bytes / 4,
                                     .readers = cores};
  const query::Source source{
      .runtime = (*session)->runtime(),
      .connection = (*session)->connection(),
      .options = std::move(options),
      .merge_bytes = std::min(size_t{64} << 20, static_cast<size_t>(request.scan_memory_bytes) / 2 / cores),
      .warn = [&warnings](const std::string& text) { warnings.add(text); },
      .delegated = true,
      .lakes = std::make_shared<query::LakePool>(reads, (*session)->runtime().clock())};
  const auto engine = sql::SqlEngine::open(source, {.database = request.database,
                                                    .sandbox = true,
                                                    .memory_bytes = request.memory_limit_bytes,
                                                    .write = request.write,
                                                    .acknowledged = &limits.acknowledged(),
                                                    .shows_warnings = request.format != "arrow"});
  if (!engine.ok()) end_query(request, Error{sql::kQueryFailed, engine.error().message});
  const Result<std::string> response = respond_to_query(request, parameters, **engine, limits, warnings);
  end_query(request, response.ok() ? response : limits.explain(response.error()));
}

// Exits if the input ends first. A process that is killed in poll() leaves the request unread, from which its
// parent knows that nothing was done.
void wait_for_request() {
  // The request's own engine reports a failure.
  (void)sql::SqlEngine::preload();
  pollfd input{STDIN_FILENO, POLLIN, 0};
  while (poll(&input, 1, -1) < 0 && errno == EINTR) {
  }
  if ((input.revents & POLLIN) == 0) _exit(0);
}

[[noreturn]] void run_query_command(bool wait) {
  const pid_t parent = getppid();
  set_log_level(LogLevel::kError);
  std::ofstream("/proc/self/oom_score_adj") << 1000;  // if memory runs out, the kernel spares the server
  if (wait) wait_for_request();
  std::string line;
  for (int c = 0; line.size() <= serve::kMaxWorkerRequestBytes && (c = std::getchar()) != EOF && c != '\n';) {
    line += static_cast<char>(c);
  }
  const auto request = serve::WorkerRequest::parse_json(line);
  if (!request.ok()) end_query({}, request.error());
  std::string parameters(static_cast<size_t>(request->parameter_bytes), '\0');
  if (std::fread(parameters.data(), 1, parameters.size(), stdin) != parameters.size())
    end_query(*request, Error{sql::kQueryInvalid, "invalid query request: the parameters are incomplete"});
  QueryLimits limits(*request, parent);
  async::ThreadWorker watchdog(1, "limits");
  watchdog.submit([&] { limits.enforce(); });
  run_sandboxed(*request, parameters, limits);
}

}  // namespace

Command add_query_command(CLI::App& app) {
  auto wait = std::make_shared<bool>();
  app.add_subcommand("query", "Run one sandboxed query for the console or Flight SQL.")
      ->group("")
      ->add_flag("--wait", *wait, "Start DuckDB before the request arrives.");
  return [wait]() -> int { run_query_command(*wait); };
}

}  // namespace strom::app
