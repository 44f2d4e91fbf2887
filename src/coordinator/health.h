// How well the cluster is: how many replicas it should have, how many are in sync, how many buckets are led.
// What GET_CLUSTER_HEALTH says and the coordinator's metrics show. Lives on: the coordinator's loop. Upstream
// counterparts: CoordinatorService.computeClusterHealth, CoordinatorContext (pending leader activation).
#pragma once

#include <map>

#include "coordinator/plan.h"

namespace strom::coordinator {

// Buckets whose leader was told to lead and has not said yet that it does: it may be reading the log still,
// or have found that it can't.
class PendingLeaders {
 public:
  // Before a plan's changes are applied and its sends go out.
  void note(const State& before, const Plan& plan);
  // The bucket's leader has taken its role in this epoch.
  void confirm(const TableBucket& bucket, LeaderEpoch epoch);
  bool contains(const TableBucket& bucket) const { return epochs_.contains(bucket); }
  size_t size() const { return epochs_.size(); }

 private:
  std::map<TableBucket, LeaderEpoch> epochs_;
};

enum class HealthStatus : int32_t { kGreen = 0, kYellow = 1, kRed = 2 };  // as on the wire

struct ClusterHealth {
  int32_t replicas = 0;         // as assigned
  int32_t in_sync = 0;          // members of in-sync sets
  int32_t buckets = 0;          // each should have a leader
  int32_t active_leaders = 0;   // of them, those that are led by a server that lives and has said so
  HealthStatus status() const;  // red: a bucket is not led; yellow: a replica is behind
  friend bool operator==(const ClusterHealth&, const ClusterHealth&) = default;
};

ClusterHealth cluster_health(const State& state, const PendingLeaders& pending);

}  // namespace strom::coordinator
