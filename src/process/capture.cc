#include "process/capture.h"

#include <csignal>

#include "async/asio_net.h"

namespace strom::process {
namespace {

// Memory files do not announce writes, so their size is checked at this interval.
constexpr async::Duration kSizeCheckInterval = std::chrono::milliseconds(20);
constexpr size_t kCapturedErrorBytes = 4096;
constexpr int kHighestOomScore = 1000;

}  // namespace

ChildOptions capture_options(std::vector<std::string> command) {
  std::string executable = command.front();
  return {.command = std::move(command),
          .executable = std::move(executable),
          .input = Stream::kMemoryFile,
          .output = Stream::kMemoryFile,
          .errors = Stream::kMemoryFile,
          .low_priority = true,
          .oom_score = kHighestOomScore};
}

async::Task<Result<Captured>> capture(async::EventLoop& loop, Child& child, CaptureLimits limits) {
  const auto too_large = [&] {
    return memory_file_size(child.output()) + memory_file_size(child.errors()) > limits.max_bytes;
  };
  std::optional<async::Instant> kill_at;
  bool timed_out = false;
  while (child.running()) {
    if (!kill_at && (limits.deadline.passed(loop) || limits.deadline.stopped())) {
      kill_at = loop.now() + limits.grace;
      ::kill(child.pid(), SIGTERM);
    }
    timed_out = kill_at && loop.now() >= *kill_at;
    if (timed_out || too_large()) child.kill();
    co_await async::wait_readable(loop, child.exit_descriptor(),
                                  async::Deadline::after(loop, kSizeCheckInterval));
  }
  if (timed_out || (kill_at && child.wait().signaled))
    co_return make_error(ErrorCode::kRequestTimeOut, "the process timed out");
  if (too_large())
    co_return make_error(ErrorCode::kRecordTooLarge, "the process wrote more than {} bytes",
                         limits.max_bytes);
  co_return Captured{.exit = child.wait(),
                     .output = read_memory_file(child.output(), 0, limits.max_bytes),
                     .errors = read_memory_file(child.errors(), 0, kCapturedErrorBytes)};
}

async::Task<Result<Captured>> capture(async::EventLoop& loop, Call call) {
  ChildOptions options = capture_options(call.command);
  if (call.executable) options.executable = *call.executable;
  options.input_text = std::move(call.request);
  options.passed_descriptor = call.passed_descriptor;
  options.low_priority = call.low_priority;
  const auto started = Child::start(std::move(options));
  if (!started.ok()) co_return in_context(started.error(), "failed to start {}", call.command.front());
  co_return co_await capture(loop, **started, call.limits);
}

}  // namespace strom::process
