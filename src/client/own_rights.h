// What the connection's user may see and read. Lives on: the connection's loop.
#pragma once

#include <string>
#include <vector>

#include "client/connection.h"

namespace strom::client {

// kAuthorization unless the user may READ the table. kUnsupportedVersion from a Fluss server.
async::Task<Status> check_read(Connection& connection, model::TablePath table, async::Deadline deadline);

// Sorted. Unlike Admin::list_databases(), it includes those in which the user may describe only single
// tables.
async::Task<Result<std::vector<std::string>>> visible_databases(Connection& connection,
                                                                async::Deadline deadline);

}  // namespace strom::client
