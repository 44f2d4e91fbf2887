#include "process/capture.h"

#include "async/asio_net.h"

namespace strom::process {
namespace {

// Memory files do not announce writes, so their size is checked at this interval.
constexpr async::Duration kSizeCheckInterval = std::chrono::milliseconds(20);
constexpr size_t kCapturedErrorBytes = 4096;
constexpr int kHighestOomScore = 1000;

}  // namespace

async::Task<Result<Captured>> capture(async::EventLoop& loop, std::vector<std::string> command,
                                      std::string input, size_t max_bytes, async::Deadline deadline) {
  const std::string program = command.front();
  const auto started = Child::start({.command = std::move(command),
                                     .input = Stream::kMemoryFile,
                                     .output = Stream::kMemoryFile,
                                     .errors = Stream::kMemoryFile,
                                     .input_text = std::move(input),
                                     .low_priority = true,
                                     .oom_score = kHighestOomScore});
  if (!started.ok())
    co_return make_error(started.code(), "failed to start {}: {}", program, started.error().message);
  Child& child = **started;
  const auto too_large = [&] {
    return memory_file_size(child.output()) + memory_file_size(child.errors()) > max_bytes;
  };
  bool timed_out = false;
  while (child.running()) {
    timed_out = timed_out || deadline.passed(loop) || deadline.stopped();
    if (timed_out || too_large()) child.kill();
    co_await async::wait_readable(loop, child.exit_descriptor(),
                                  async::Deadline::after(loop, kSizeCheckInterval));
  }
  if (timed_out) co_return make_error(ErrorCode::kRequestTimeOut, "{} timed out", program);
  if (too_large())
    co_return make_error(ErrorCode::kRecordTooLarge, "{} wrote more than {} bytes", program, max_bytes);
  co_return Captured{.exit = child.wait(),
                     .output = read_memory_file(child.output(), 0, max_bytes),
                     .errors = read_memory_file(child.errors(), 0, kCapturedErrorBytes)};
}

}  // namespace strom::process
