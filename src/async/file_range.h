// FileRange: bytes of an open file that go to a socket without passing through user space. A value: it may
// cross threads. Design: docs/decisions/0055-zero-copy-fetches.md.
#pragma once

#include <atomic>
#include <memory>

#include "async/deadline.h"
#include "async/task.h"
#include "base/bytes.h"
#include "base/result.h"

namespace strom::async {

class Connection;
class File;
class Worker;

// What the ranges of one read share. The file stays open, even if it is deleted, until the last one is gone.
struct RangeSource {
  std::shared_ptr<const File> file;
  // The file's owner sets this before it changes any of the bytes.
  std::shared_ptr<const std::atomic<bool>> revoked;
  Worker* pool = nullptr;  // for reads that may wait for the disk; outlives the ranges
  Instant resident_at;     // when the bytes were found in the page cache
};

struct FileRange {
  // Removes the first `count` bytes, at most `size`, and returns them.
  FileRange take_front(size_t count);

  std::shared_ptr<const RangeSource> source;
  uint64_t offset = 0;
  size_t size = 0;
};

// Copies the range into memory, on its pool. kLogStorage: it was revoked, or the file cannot be read.
Task<Result<Slice>> read_range(EventLoop& loop, FileRange range);

// Writes the range to `connection`, which lives on `loop`. What has left the page cache meanwhile is read
// with read_range(). After an error, an unknown part has been sent and the connection must be closed.
Task<Status> send_range(Connection& connection, EventLoop& loop, FileRange range, Deadline deadline);

}  // namespace strom::async
