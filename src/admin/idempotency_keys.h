// Binds an idempotency key to the content of the first request that uses it, for all servers of a cluster.
// Lives on: the connection's loop. Rationale: docs/decisions/0102-application-api.md.
#pragma once

#include <string>

#include "client/connection.h"

namespace strom::admin {

// The first two members are hashes.
struct KeyClaim {
  std::string key;
  std::string content;
  int32_t replication_factor = 1;  // The table of keys gets it, if this claim creates that table.
};

// Returns false if the key belongs to other content. Of simultaneous claims, one content wins. `connection`
// has the server's rights.
async::Task<Result<bool>> claim_idempotency_key(client::Connection& connection, KeyClaim claim,
                                                async::Deadline deadline);

}  // namespace strom::admin
