// How the listeners of a server address its query workers, Host::workers. Lives on: the caller's loop.
#pragma once

#include "async/task.h"
#include "serve/host.h"
#include "serve/workers/pool.h"

namespace strom::serve {

// Returns a read-only request with this server's address, its current lake settings and the login, which is
// Host::login with the user's `act_as` and `act_as_address`. Call it for each statement, and then set the SQL
// text, the format and the time limit.
async::Task<Result<WorkerRequest>> worker_request(const Host& host, async::EventLoop& loop,
                                                  rpc::ClientSecurity login);

}  // namespace strom::serve
