// Chooses the log that loses the fewest rows in an unclean election. Pure. Rationale:
// docs/decisions/0010-replication.md. Fluss has no counterpart.
#pragma once

#include <map>
#include <vector>

#include "coordinator/ports.h"
#include "coordinator/state.h"

namespace strom::coordinator {

// Whether an election is automatic or the operator's, after which the leader checks its log more strictly.
enum class Elector : uint8_t { kCoordinator, kOperator };

using ReplicaLogs = std::map<ServerId, LogEnd>;

// Of two logs that have diverged, the one with the greater result has the acknowledged rows. It is the log's
// leader epoch, if all logs have one, and whether the server was in the last known ISR. An empty log has the
// least.
std::pair<LeaderEpoch, bool> log_recency(const BucketState& bucket, const ReplicaLogs& logs, ServerId server);

// Returns the candidate that would keep the most rows as leader, or kNoServer if none has reported its log
// end. Ties go to the more recent log, and then to the earlier candidate.
ServerId best_log(const BucketState& bucket, const std::vector<ServerId>& candidates,
                  const std::map<ServerId, LogEnd>& ends, Elector elector);

}  // namespace strom::coordinator
