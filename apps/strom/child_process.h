// Runs a child process that gets one message on its standard input. Blocks; any thread.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace strom::app {

// An owned file descriptor; -1 is none.
class Descriptor {
 public:
  explicit Descriptor(int fd = -1) : fd_(fd) {}
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  ~Descriptor() { reset(); }
  int get() const { return fd_; }
  void reset(int fd = -1);

 private:
  int fd_;
};

struct ChildSpec {
  std::vector<std::string> command;  // the first word is a path
  std::string input;
  bool keep_input_open = false;  // the child exits when it closes, so it cannot outlive this process
  bool background = false;       // low CPU priority, and the first choice of the OOM killer
  std::optional<std::chrono::milliseconds> timeout = std::nullopt;
  int stop_fd = -1;  // when it is readable, the child's input is closed, and it is killed two seconds later
  std::function<void(std::string_view)> on_error_line = nullptr;
};

struct ChildOutcome {
  std::string output;  // at most 1 MiB
  std::string last_error_line;
  std::string exit;  // "status 1", "signal 9"
  bool timed_out = false;
};

// The child has its own process group, which is killed at the end, and inherits no other file descriptors.
// With `background`, the calling thread keeps the low priority. kLakeStorageNotConfigured: it did not start.
Result<ChildOutcome> run_child(const ChildSpec& spec);

}  // namespace strom::app
