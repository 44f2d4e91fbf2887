// POST /api/v1/sql: runs each query in a query worker (serve/workers/pool.h), so that a
// query cannot crash or exhaust the server. Lives on: the HTTP loop.
#pragma once

#include <string>

#include "async/task.h"
#include "http/host.h"
#include "http/message.h"

namespace strom::http {

// The path of strom-lake, or why queries are not available.
Result<std::string> sql_executable(const Host& host);

class SqlRunner {
 public:
  SqlRunner(const Host& host, async::EventLoop& loop) : host_(host), loop_(loop) {}

  // `stop` ends the query.
  async::Task<Response> run(const Request& request, async::StopSource& stop);

 private:
  async::Task<Response> run_in_worker(const Request& request, std::string sql, async::StopSource& stop);

  const Host& host_;
  async::EventLoop& loop_;
};

}  // namespace strom::http
