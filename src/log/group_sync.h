// GroupSync: fsyncs the files of a group commit concurrently, so that it takes about as long as one fsync.
// Any thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <vector>

#include "async/runtime.h"

namespace strom::log {

class GroupSync {
 public:
  using Files = std::vector<std::shared_ptr<async::File>>;
  using Done = std::move_only_function<void(Status)>;

  GroupSync(async::Runtime& runtime, size_t threads);

  // The calling thread takes part, so a single file needs no other. `done` gets the first error. It is called
  // once, after the last fsync, on any of the threads, and possibly after this returns.
  void sync(Files files, Done done);

 private:
  std::vector<std::unique_ptr<async::Worker>> workers_;
  std::atomic<size_t> next_worker_ = 0;
};

}  // namespace strom::log
