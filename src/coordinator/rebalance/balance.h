// balance(): where replicas and leaders are to be, so that each tablet server has about as many, moving as
// few as that takes. Pure. How the moves are made: plan_rebalance.cc. Upstream counterpart:
// coordinator/rebalance/goal.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/table_bucket.h"

namespace strom::coordinator {

// In the order in which they are asked for: a later one does not undo what an earlier one has reached. As on
// the wire.
enum class Goal : int32_t {
  kReplicas = 0,  // each server has about as many replicas
  kLeaders = 1,   // each server leads about as many buckets
  kRacks = 2,     // no two replicas of a bucket are in one rack
};

struct Placement {
  std::vector<model::ServerId> replicas;
  model::ServerId leader = model::kNoServer;
  friend bool operator==(const Placement&, const Placement&) = default;
};

struct Layout {
  struct Server {
    std::string rack = {};
    bool leaves = false;  // it shall have nothing in the end
  };
  std::map<model::ServerId, Server> servers;  // replicas on others stay there
  std::map<model::TableBucket, Placement> buckets;
  // A leader that is in its table's rack stays in that rack, unless its server leaves.
  std::map<model::TableId, std::string> leader_racks = {};
};

// The buckets that are to change, each with its leader first. kRebalanceFailure when a goal can't be reached:
// no server stays, or there are fewer racks than replicas.
Result<std::map<model::TableBucket, Placement>> balance(const Layout& now, const std::vector<Goal>& goals);

}  // namespace strom::coordinator
