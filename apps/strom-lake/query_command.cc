// strom-lake query: runs one query in the sandbox or, with --serve, one after the other as a query worker.
// The pipe protocol is in docs/formats/query-process.md.
#include <fstream>

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "async/thread_worker.h"
#include "base/logging.h"
#include "cli/output/row_sink.h"
#include "query_worker.h"
#include "subcommands.h"

namespace strom::app {

namespace {

struct QueryArguments {
  bool wait = false;
  bool serve = false;
};

// Ends a single query. Only the first caller gets to write.
[[noreturn]] void end_query(bool streams, const Result<std::string>& response) {
  static std::mutex first;
  first.lock();
  if (streams && !response.ok()) exit_with_query_error(response.error());
  const std::string text = response.ok() ? *response : serve::worker_error_json(response.error());
  _exit(write_out(stdout, text).ok() ? 0 : 1);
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

[[noreturn]] void run_single_query(pid_t parent) {
  std::string line;
  for (int c = 0; line.size() <= serve::kMaxWorkerRequestBytes && (c = std::getchar()) != EOF && c != '\n';)
    line += static_cast<char>(c);
  const auto request = serve::WorkerRequest::parse_json(line);
  if (!request.ok()) end_query(false, request.error());
  const bool streams = request->format != "json";
  std::string parameters(static_cast<size_t>(request->parameter_bytes), '\0');
  if (std::fread(parameters.data(), 1, parameters.size(), stdin) != parameters.size())
    end_query(streams, Error{sql::kQueryInvalid, "invalid query request: the parameters are incomplete"});
  QueryLimits limits(parent, [streams](const Error& error) { end_query(streams, error); });
  limits.begin(*request);
  async::ThreadWorker watchdog(1, "limits");
  watchdog.submit([&] { limits.enforce(); });
  QueryOutput out(STDOUT_FILENO, streams ? QueryOutput::Mode::kStream : QueryOutput::Mode::kKept);
  QueryWorker worker(limits);
  const Status responded = worker.respond(*request, parameters, out);
  const Status flushed = out.flush();
  if (!responded.ok()) end_query(streams, responded.error());
  if (!flushed.ok()) end_query(streams, flushed.error());
  end_query(streams, out.kept());
}

// Returns the payload of the next request. Exits at the end of the input, or if the input is no request.
std::string read_request_frame(serve::WorkerFrameParser& parser) {
  std::string received(size_t{64} << 10, '\0');
  while (true) {
    auto frame = parser.next();
    if (!frame.ok() || (*frame && (*frame)->kind != serve::WorkerFrame::Kind::kRequest))
      exit_with_query_error({sql::kQueryInvalid, "invalid query request: expected a request frame"});
    if (*frame) return std::move((*frame)->payload);
    const ssize_t count = ::read(STDIN_FILENO, received.data(), received.size());
    if (count == 0 || (count < 0 && errno != EINTR)) _exit(0);
    if (count > 0) parser.feed(std::string_view(received).substr(0, static_cast<size_t>(count)));
  }
}

Status serve_query(std::string payload, QueryWorker& worker, QueryLimits& limits, QueryOutput& out) {
  const size_t line_bytes = std::min(payload.find('\n'), payload.size());
  auto request = serve::WorkerRequest::parse_json(std::string_view(payload).substr(0, line_bytes));
  payload.erase(0, line_bytes + 1);
  if (request.ok() && request->parameter_bytes != std::ssize(payload))
    request =
        Error{sql::kQueryInvalid, "invalid query request: parameter_bytes is not the size of the parameters"};
  limits.begin(request.ok() ? *request : serve::WorkerRequest());
  STROM_TRY(out.accept());
  return out.end(request.ok() ? worker.respond(*request, payload, out) : Status(request.error()));
}

[[noreturn]] void run_query_worker(pid_t parent) {
  // Whatever a library prints must not end up between the frames.
  const int frames = ::fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  if (frames < 0 || ::dup2(STDERR_FILENO, STDOUT_FILENO) < 0) _exit(1);
  QueryLimits limits(parent, exit_with_query_error);
  async::ThreadWorker watchdog(1, "limits");
  watchdog.submit([&] { limits.enforce(); });
  QueryWorker worker(limits);
  serve::WorkerFrameParser parser;
  while (true) {
    QueryOutput out(frames, QueryOutput::Mode::kFrames);
    if (!serve_query(read_request_frame(parser), worker, limits, out).ok()) _exit(1);
    limits.begin_cleanup();
    // The parent gives a request that this process has not accepted to another one.
    if (!worker.end_request().ok() || !limits.end()) _exit(0);
  }
}

[[noreturn]] void run_query_command(const QueryArguments& arguments) {
  const pid_t parent = getppid();
  set_log_level(LogLevel::kError);
  std::ofstream("/proc/self/oom_score_adj") << 1000;  // if memory runs out, the kernel spares the server
  if (arguments.serve) run_query_worker(parent);
  if (arguments.wait) wait_for_request();
  run_single_query(parent);
}

}  // namespace

Command add_query_command(CLI::App& app) {
  auto arguments = std::make_shared<QueryArguments>();
  CLI::App* command =
      app.add_subcommand("query", "Run sandboxed queries for a server or Flight SQL.")->group("");
  command->add_flag("--wait", arguments->wait, "Start DuckDB before the request arrives.");
  command->add_flag("--serve", arguments->serve, "Answer framed requests until standard input ends.");
  return [arguments]() -> int { run_query_command(*arguments); };
}

}  // namespace strom::app
