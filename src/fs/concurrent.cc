#include "fs/concurrent.h"

#include <algorithm>

#include "async/join.h"

namespace strom::fs {

using async::Deadline;
using async::Task;

namespace {

struct StepQueue {
  size_t count = 0;
  std::function<Task<Status>(size_t, Deadline)> step;
  size_t next = 0;
  Status outcome;
  async::StopSource stop;
};

Task<bool> run_queued_steps(StepQueue& queue, async::Instant until) {
  while (queue.outcome.ok() && queue.next < queue.count) {
    Status done = co_await queue.step(queue.next++, Deadline{until, &queue.stop});
    if (done.ok() || !queue.outcome.ok()) continue;
    queue.outcome = std::move(done);
    queue.stop.request_stop();
  }
  co_return true;
}

Task<Status> read_one_range(FileSystem& files, async::EventLoop& loop, Range range, Buffer& into,
                            Deadline deadline) {
  into = STROM_CO_TRY(
      co_await files.read_range(loop, std::move(range.path), range.offset, range.length, deadline));
  co_return Status();
}

}  // namespace

Task<Status> run_until_error(async::EventLoop& loop, size_t count, size_t at_once, Deadline deadline,
                             std::function<Task<Status>(size_t, Deadline)> step) {
  STROM_CHECK(at_once > 0, "none of {} steps may run", count);
  StepQueue queue;
  queue.count = count;
  queue.step = std::move(step);
  async::StopCallback forward;
  if (deadline.stopped()) {
    queue.stop.request_stop();
  } else if (deadline.stop != nullptr) {
    forward.arm(
        deadline.stop, [](void* stop) { static_cast<async::StopSource*>(stop)->request_stop(); },
        &queue.stop);
  }
  std::vector<Task<bool>> workers;
  while (workers.size() < std::min(count, at_once)) workers.push_back(run_queued_steps(queue, deadline.at));
  (void)co_await async::when_all(loop, std::move(workers));
  co_return std::move(queue.outcome);
}

Task<Status> run_concurrently(async::EventLoop& loop, size_t count, size_t at_once,
                              std::function<Task<Status>(size_t)> step) {
  return run_until_error(loop, count, at_once, {},
                         [step = std::move(step)](size_t index, Deadline) { return step(index); });
}

Task<Result<std::vector<Buffer>>> read_ranges(FileSystem& files, async::EventLoop& loop,
                                              std::vector<Range> ranges, size_t at_once, Deadline deadline) {
  std::vector<Buffer> contents(ranges.size());
  const auto read = [&](size_t index, Deadline limit) {
    return read_one_range(files, loop, std::move(ranges[index]), contents[index], limit);
  };
  STROM_CO_TRY(co_await run_until_error(loop, ranges.size(), at_once, deadline, read));
  co_return contents;
}

}  // namespace strom::fs
