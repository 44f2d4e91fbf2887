// Runs a program to its end without blocking the event loop. Lives on: a loop of the operating system, never
// a simulated one.
#pragma once

#include <string>
#include <vector>

#include "async/deadline.h"
#include "async/task.h"
#include "process/child.h"

namespace strom::process {

struct Captured {
  Exit exit;
  std::string output;
  std::string errors;  // The first 4 KiB.
};

struct CaptureLimits {
  size_t max_bytes = 0;
  async::Deadline deadline;
  // If this is set, the child gets SIGTERM at the deadline, and this much time to exit with its output.
  async::Duration grace{};
};

// Returns the options of a child whose output can be captured. It runs at a low CPU priority and as the first
// choice of the OOM killer.
ChildOptions capture_options(std::vector<std::string> command);

// Waits for a child that was started with capture_options(). It has exited when this returns. It is killed
// when the deadline passes or is stopped (kRequestTimeOut), and when it has written more than `max_bytes`
// (kRecordTooLarge).
async::Task<Result<Captured>> capture(async::EventLoop& loop, Child& child, CaptureLimits limits);

// One request to a new child, whose output is the response.
struct Call {
  std::vector<std::string> command;
  std::string request;
  CaptureLimits limits;
  std::optional<std::string> executable;  // If set, this file is run instead of the command's first word.
  int passed_descriptor = -1;
  bool low_priority = true;
};

// Starts the child first. kUnknownServerError means that it did not start.
async::Task<Result<Captured>> capture(async::EventLoop& loop, Call call);

}  // namespace strom::process
