// Copies files between Stores, with bounded memory. Large files pass through $TMPDIR. Calls block; any thread
// except a loop.
#pragma once

#include <mutex>
#include <semaphore>

#include "async/thread_worker.h"
#include "lake/store.h"

namespace strom::columnar {

struct FileMove {
  std::string from;
  std::string to;
  uint64_t bytes = 0;
};

// kCorruptRecord if the file has another size.
Status copy_file(lake::Store& source, lake::Store& target, const FileMove& move);

// Copies several files at a time. The stores outlive it.
class FileTransfer {
 public:
  FileTransfer(lake::Store& source, lake::Store& target);

  // Waits for a free thread, and returns the first error so far. The name `to` must never stand for other
  // content, since a file of the right size is taken for the result of an earlier attempt.
  Status add(FileMove move);
  // Waits for all files.
  Status finish();

 private:
  static constexpr ptrdiff_t kThreads = 8;

  Status copy_unless_present(const FileMove& move);
  Status first_error();

  lake::Store& source_;
  lake::Store& target_;
  std::mutex mutex_;  // guards `result_`
  Status result_;
  std::counting_semaphore<> free_threads_{kThreads};
  async::ThreadWorker threads_;  // Its destructor waits for the running copies, so it comes last.
};

}  // namespace strom::columnar
