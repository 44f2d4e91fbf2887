// The queries by key of POST /api/v1/sql, which need no query worker. Lives on: the HTTP loop.
#pragma once

#include "http/api/json.h"
#include "http/user_connections.h"
#include "serve/key_query.h"

namespace strom::http {

// Returns the document that a worker would have written, or null if the query is declined. The errors are
// those of serve::KeyQuery.
async::Task<Result<Json>> run_key_query(serve::KeyQuery& query, serve::UserConnections& users,
                                        const Request& request, int64_t row_limit, async::Deadline deadline);

}  // namespace strom::http
