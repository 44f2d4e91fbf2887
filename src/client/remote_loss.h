// Gives up the offsets that a bucket's remote log has lost. Lives on: the connection's loop. Usage:
// docs/operations/remote-storage.md.
#pragma once

#include <string>
#include <vector>

#include "client/connection.h"
#include "model/table_bucket.h"

namespace strom::client {

struct GivenUpRange {
  model::Offset first;
  model::Offset last;      // inclusive
  bool is_intact = false;  // it was readable, but precedes a lost range
};

struct AcceptedRemoteLoss {
  // Sorted; the log now starts after the last one. Empty if nothing was lost.
  std::vector<GivenUpRange> ranges;
  // Set if no loss is known, but the remote log could not be checked.
  std::string unchecked_reason;
};

// Asks `leader`, as Admin::elect_leader() has returned it, to check the bucket's remote log and to move the
// start of the log past what it cannot repair. Retries until the deadline while the leader is not ready.
// kUnsupportedVersion: the servers are of an earlier version.
async::Task<Result<AcceptedRemoteLoss>> accept_remote_loss(Connection& connection, model::TableBucket bucket,
                                                           model::ServerId leader, async::Deadline deadline);

}  // namespace strom::client
