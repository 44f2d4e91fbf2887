// Runs a program to its end without blocking the loop. Its standard streams are in-memory files, so neither
// side ever waits for the other. Lives on: the HTTP loop.
#pragma once

#include <string>
#include <vector>

#include "async/deadline.h"
#include "async/task.h"
#include "base/result.h"

namespace strom::http {

struct ChildOutput {
  int wait_status = 0;  // as from waitpid()
  std::string output;
  std::string errors;  // the first 4 KiB
};

// The process has ended when this returns. It is killed when the deadline passes or is stopped
// (kRequestTimeOut), and when it writes more than `max_bytes` (kRecordTooLarge).
async::Task<Result<ChildOutput>> run_child(async::EventLoop& loop, std::vector<std::string> command,
                                           std::string input, size_t max_bytes, async::Deadline deadline);

}  // namespace strom::http
