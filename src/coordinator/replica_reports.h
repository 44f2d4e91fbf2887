// What the coordinator concludes from the reports of a bucket's replicas. Pure, except for ask_replicas(),
// which lives on the coordinator's loop. docs/decisions/0049-self-healing.md. Upstream has no counterpart.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "coordinator/ports.h"

namespace strom::coordinator {

using BucketReports = std::map<ServerId, ReplicaReport>;
using ReportQuestions = std::map<ServerId, std::vector<TableBucket>>;

// Asks the reachable servers concurrently. Replicas whose server does not answer in time are missing.
async::Task<std::map<TableBucket, BucketReports>> ask_replicas(async::EventLoop& loop, ControlClient& control,
                                                               const State& state, ReportQuestions questions,
                                                               async::StopSource& stop);

// Whether a follower can lead without a noticeable pause, or as soon as its server ever can.
bool is_ready_to_lead(const ReplicaReport& report);
// Whether a rebalance may make it the leader. Unlike a return to the preferred replica, a rebalance must also
// succeed with servers that cannot prepare a KV store.
bool is_ready_for_rebalance(const ReplicaReport& report);

// Whether the leader has not taken its role, and cannot reach the remote storage that it may need.
bool waits_for_remote_storage(const LeaderAndIsr& now, const BucketReports& reports);
// The ISR member or eligible replica that such a leader should yield to; kNoServer if none is better off.
ServerId better_prepared_replica(const BucketState& bucket, const BucketReports& reports);

// The replicas whose log, if it was sealed at a graceful shutdown, ends at or after the last committed row.
std::vector<ServerId> witnesses(const LeaderAndIsr& now);
// A follower that provably has every committed row, while no leader can commit more; else kNoServer.
ServerId complete_replica(const BucketState& bucket, const BucketReports& reports);

}  // namespace strom::coordinator
