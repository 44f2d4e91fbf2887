// Identifies the cluster that a connection reaches. Lives on: the connection's loop. Fluss has no
// counterpart.
#pragma once

#include <string>

#include "client/connection.h"

namespace strom::client {

// Returns the ID that Kafka clients see too. Fails with kUnsupportedVersion for a Fluss cluster.
async::Task<Result<std::string>> cluster_id(Connection& connection, async::Deadline deadline);

}  // namespace strom::client
