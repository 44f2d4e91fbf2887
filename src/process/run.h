// Runs a child process that is spoken to over pipes. The calls block; any thread. The process must ignore
// SIGPIPE, since the child may exit without reading its input.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace strom::process {

struct ChildSpec {
  std::vector<std::string> command;
  std::string input;
  bool keep_input_open = false;  // the child exits when it closes, so it cannot outlive this process
  bool background = false;       // low CPU priority
  std::optional<std::chrono::milliseconds> timeout = std::nullopt;
  int stop_fd = -1;  // when it is readable, the child's input is closed, and it is killed two seconds later
  std::function<void(std::string_view)> on_error_line = nullptr;
  size_t max_output = size_t{1} << 20;
};

struct ChildOutcome {
  std::string output;  // about ChildSpec::max_output at most
  std::string last_error_line;
  std::string exit;  // "status 1", "signal 9"
  bool timed_out = false;
};

// The child has its own process group, which is killed at the end. kLakeStorageNotConfigured means that it
// did not start.
Result<ChildOutcome> run_child(const ChildSpec& spec);

// A child like those of run_child() that stays, and answers each line of input with one line. It is killed
// when this object is destroyed. One thread at a time.
class ResidentChild {
 public:
  static Result<std::unique_ptr<ResidentChild>> start(ChildSpec spec);
  ~ResidentChild();

  // `request` ends with a newline. After an error the child is gone: kRequestTimeOut, kRecordTooLarge if the
  // response exceeds `max_output`, kNetwork if the child exited or was stopped.
  Result<std::string> ask(std::string_view request, std::chrono::milliseconds timeout);

 private:
  struct Process;
  explicit ResidentChild(std::unique_ptr<Process> process);
  std::unique_ptr<Process> process_;
};

}  // namespace strom::process
