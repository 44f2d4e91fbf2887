// Cancels an SQL statement for the command line and the HTTP API, and tells whether its session was idle.
// Lives on: the connection's loop.
#pragma once

#include <optional>
#include <string>

#include "client/connection.h"

namespace strom::admin {

// Returns a warning if the session ran no statement just before, and stays open. Fails with kInvalidConfig if
// the user reaches no statement or session with this ID.
async::Task<Result<std::optional<std::string>>> cancel_statement(client::Connection& connection, int32_t id,
                                                                 bool end_session, async::Deadline deadline);

}  // namespace strom::admin
