#include "serve/workers/worker_process.h"

#include <csignal>

#include <sys/stat.h>

#include "async/asio_net.h"
#include "async/thread_worker.h"
#include "async/worker.h"
#include "base/logging.h"
#include "process/spill_directory.h"
#include "serve/workers/errors.h"
#include "serve/workers/request.h"

namespace strom::serve {

namespace {

constexpr int kWorkerOomScore = 1000;
constexpr size_t kMaxWorkerErrorBytes = size_t{64} << 10;
constexpr size_t kLoggedWorkerErrorBytes = 4096;
// Kernels without a pidfd do not announce an exit.
constexpr Millis kWorkerExitPoll{10};

}  // namespace

WorkerIdentity WorkerIdentity::of(std::string principal, std::string executable) {
  WorkerIdentity identity{std::move(principal), std::move(executable), ""};
  if (struct stat file{}; ::stat(identity.executable.c_str(), &file) == 0) {
    identity.file_version = fmt::format("{} {} {} {}.{}", file.st_dev, file.st_ino, file.st_size,
                                        file.st_mtim.tv_sec, file.st_mtim.tv_nsec);
  }
  return identity;
}

Result<std::unique_ptr<WorkerProcess>> WorkerProcess::start(async::EventLoop& loop, WorkerIdentity identity) {
  // A process list should show more than /proc/self/exe.
  const std::string name = identity.executable.starts_with("/proc/") ? "strom-lake" : identity.executable;
  auto child = process::Child::start({.command = {name, "query", "--serve"},
                                      .executable = identity.executable,
                                      .input = process::Stream::kPipe,
                                      .output = process::Stream::kPipe,
                                      .errors = process::Stream::kMemoryFile,
                                      .oom_score = kWorkerOomScore});
  if (!child.ok()) return make_error(kQueryWorkerDied, "failed to start {}: {}", name, child.error().message);
  return std::unique_ptr<WorkerProcess>(new WorkerProcess(loop, std::move(identity), *std::move(child)));
}

bool WorkerProcess::is_usable() const {
  return parser_.empty() && child_->running() &&
         process::memory_file_size(child_->errors()) < kMaxWorkerErrorBytes;
}

async::Task<void> WorkerProcess::send(std::string_view bytes, async::Deadline deadline) {
  while (!bytes.empty() && !deadline.stopped() && !deadline.passed(loop_)) {
    const ssize_t count = ::write(child_->input().get(), bytes.data(), bytes.size());
    if (count >= 0) {
      bytes.remove_prefix(static_cast<size_t>(count));
    } else if (errno == EAGAIN) {
      co_await async::wait_writable(loop_, child_->input().get(), deadline);
    } else if (errno != EINTR) {
      co_return;
    }
  }
}

async::Task<Result<WorkerFrame>> WorkerProcess::receive(async::Deadline deadline) {
  while (!deadline.stopped() && !deadline.passed(loop_)) {
    std::optional<WorkerFrame> frame = STROM_CO_TRY(parser_.next());
    if (frame) co_return *std::move(frame);
    // Waiting before each read lets the other workers have their turn.
    co_await async::wait_readable(loop_, child_->output().get(), deadline);
    const ssize_t count = ::read(child_->output().get(), received_.data(), received_.size());
    if (count > 0) {
      parser_.feed(std::string_view(received_).substr(0, static_cast<size_t>(count)));
    } else if (count == 0 || (errno != EAGAIN && errno != EINTR)) {
      co_return make_error(kQueryWorkerDied, "the query process has closed its output");
    }
  }
  co_return cancellation_error();
}

void WorkerProcess::terminate() const { ::kill(child_->pid(), SIGTERM); }

async::Task<void> WorkerProcess::stop(async::Duration patience) {
  const async::Instant kill_at = loop_.now() + patience;
  while (child_->running()) {
    if (loop_.now() >= kill_at) child_->kill();
    co_await async::wait_readable(loop_, child_->exit_descriptor(),
                                  async::Deadline::after(loop_, kWorkerExitPoll));
  }
  async::ThreadWorker cleaner(1, "spill-cleanup");
  co_await async::run_on(cleaner, loop_, [] {
    process::SpillDirectory::remove_abandoned();
    return true;
  });
}

std::string WorkerProcess::last_errors() const {
  const size_t size = process::memory_file_size(child_->errors());
  std::string errors = process::read_memory_file(
      child_->errors(), size - std::min(size, kLoggedWorkerErrorBytes), kLoggedWorkerErrorBytes);
  while (errors.ends_with('\n')) errors.pop_back();
  return errors;
}

std::optional<Error> WorkerProcess::reported_error() const {
  const std::string errors = last_errors();
  return parse_worker_error(errors.substr(errors.rfind('\n') + 1));
}

Error WorkerProcess::failure() const {
  if (auto error = reported_error()) return *std::move(error);
  const process::Exit exit = child_->wait();
  const std::string end = (exit.signaled ? "" : "exit ") + exit.to_string();
  log_warn("sql", "SQL query process failed end=\"{}\" stderr={:?}", end, last_errors());
  return make_error(kQueryWorkerDied,
                    "the query process ended with {} and without a result; see the server log", end);
}

}  // namespace strom::serve
