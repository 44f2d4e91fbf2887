// Backlog: the frames that a worker has sent and its client has not read, in memory and in a temporary file.
// Lives on: the pool's loop, which waits for the file.
#pragma once

#include <deque>

#include "process/descriptor.h"
#include "serve/workers/frames.h"

namespace strom::serve {

// The disk space of all backlogs of a pool. One backlog gets at most a quarter.
struct SpoolSpace {
  size_t total = 0;
  size_t used = 0;
};

class Backlog {
 public:
  // `space` outlives the backlog.
  explicit Backlog(SpoolSpace& space) : space_(space) {}
  Backlog(const Backlog&) = delete;
  ~Backlog() { clear(); }

  bool empty() const { return file_bytes_ == 0 && frames_.empty(); }
  size_t memory_bytes() const { return memory_bytes_; }

  void push(WorkerFrame frame);
  // The backlog is not empty. kQueryFailed if the file cannot be read.
  Result<WorkerFrame> pop();
  // Moves the frames in memory to the file. False, without any effect, if they do not fit or writing fails.
  bool spill();
  void clear();

 private:
  Result<WorkerFrame> pop_from_file();
  void close_file();

  SpoolSpace& space_;
  process::Descriptor file_;  // Its frames precede those in memory.
  size_t file_bytes_ = 0;
  size_t read_bytes_ = 0;
  WorkerFrameParser file_frames_;
  std::deque<WorkerFrame> frames_;
  size_t memory_bytes_ = 0;  // as encoded
};

}  // namespace strom::serve
