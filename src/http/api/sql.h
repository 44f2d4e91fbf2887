// POST /api/v1/sql: answers a query by key itself, and runs any other in a query worker
// (serve/workers/pool.h), so that a query cannot crash or exhaust the server. Lives on: the HTTP loop.
#pragma once

#include <string>

#include "async/task.h"
#include "http/message.h"
#include "serve/host.h"
#include "serve/user_connections.h"

namespace strom::http {

// The path of strom-lake, or why queries are not available.
Result<std::string> sql_executable(const serve::Host& host);

class SqlRunner {
 public:
  SqlRunner(const serve::Host& host, async::EventLoop& loop, serve::UserConnections& users)
      : host_(host), loop_(loop), users_(users) {}

  // `stop` ends the query.
  async::Task<Response> run(const Request& request, async::StopSource& stop);

 private:
  async::Task<Response> run_in_worker(const Request& request, std::string sql, std::string notice,
                                      async::StopSource& stop);

  const serve::Host& host_;
  async::EventLoop& loop_;
  serve::UserConnections& users_;
};

// Returns the HTTP status for an error of WorkerQuery::next().
int status_of_query_error(const Error& error);

}  // namespace strom::http
