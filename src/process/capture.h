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

// Runs the command at a low CPU priority and as the first choice of the OOM killer. The child has exited when
// this returns. It is killed when the deadline passes or is stopped (kRequestTimeOut), and when it has
// written more than `max_bytes` (kRecordTooLarge). kUnknownServerError means that it did not start.
async::Task<Result<Captured>> capture(async::EventLoop& loop, std::vector<std::string> command,
                                      std::string input, size_t max_bytes, async::Deadline deadline);

}  // namespace strom::process
