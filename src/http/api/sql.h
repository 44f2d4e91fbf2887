// POST /api/v1/sql: runs each query in a `strom-lake query` child process (src/sql/README.md), so that a
// query cannot crash or exhaust the server. Lives on: the HTTP loop.
#pragma once

#include <string>

#include "async/task.h"
#include "http/host.h"
#include "http/message.h"
#include "process/capture.h"
#include "process/standby.h"

namespace strom::http {

// The path of strom-lake, or why queries are not available.
Result<std::string> sql_executable(const Host& host);

class SqlRunner {
 public:
  SqlRunner(const Host& host, async::EventLoop& loop) : host_(host), loop_(loop) {}

  // `stop` ends the query.
  async::Task<Response> run(const Request& request, async::StopSource& stop);

 private:
  async::Task<Result<process::Captured>> run_process(std::string executable, std::string input,
                                                     process::CaptureLimits limits);

  const Host& host_;
  async::EventLoop& loop_;
  int32_t running_ = 0;
  process::Standby standby_{1};
};

}  // namespace strom::http
