// Runs many calls of a file system with a bounded number in flight. Unlike async::for_each, it starts the
// next call as soon as any one has ended. Lives on: one loop.
#pragma once

#include <functional>

#include "fs/file_system.h"

namespace strom::fs {

// Starts `step(0)` to `step(count - 1)` in this order, with at most `at_once` running. After an error it
// starts no more, waits for the running ones, and returns the error that occurred first.
async::Task<Status> run_concurrently(async::EventLoop& loop, size_t count, size_t at_once,
                                     std::function<async::Task<Status>(size_t)> step);

// The same for steps that can be cancelled: the deadline that each gets is also stopped by the first error.
async::Task<Status> run_until_error(async::EventLoop& loop, size_t count, size_t at_once,
                                    async::Deadline deadline,
                                    std::function<async::Task<Status>(size_t, async::Deadline)> step);

struct Range {
  std::string path;
  uint64_t offset = 0;
  uint64_t length = 0;
};

// FileSystem::read_range() for each range, in their order. The caller accounts for the memory.
async::Task<Result<std::vector<Buffer>>> read_ranges(FileSystem& files, async::EventLoop& loop,
                                                     std::vector<Range> ranges, size_t at_once,
                                                     async::Deadline deadline = {});

}  // namespace strom::fs
