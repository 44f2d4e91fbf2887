// Who leads a bucket and who is in sync with the leader: the rules of docs/decisions/0010-replication.md
// about one bucket. Pure. Upstream counterparts:
// coordinator/statemachine/{ReplicaLeaderElection,ReplicaStateMachine}.
#pragma once

#include <map>
#include <vector>

#include "coordinator/state.h"

namespace strom::coordinator {

// Leader and in-sync replicas of a new bucket: the first live replica leads, all live ones are in sync.
// Stalled replicas count only if there are no others.
LeaderAndIsr elect_first(const State& state, const TableState& table, const std::vector<ServerId>& replicas);

// Returns how many in-sync replicas a write to the bucket needs. A topic may ask for more than the cluster.
size_t min_in_sync_of(const BucketPlace& place, size_t of_cluster);

// The same with the standby of a primary-key table that wants one: the replica that leads next. It stays as
// long as it is in sync.
LeaderAndIsr with_standby(const TableState& table, const std::vector<ServerId>& replicas, LeaderAndIsr state);

// Makes `isr` the in-sync replicas of a bucket. Whoever leaves them while there are fewer than `min_in_sync`
// stays eligible: it has all below the watermark, which stands still until there are enough again.
//   minimum 2    isr [0,1,2] eligible []     ->  [0]          ->  [0,2]
//                                                [1,2] eligible   [] eligible
void set_in_sync(LeaderAndIsr& state, std::vector<ServerId> isr, size_t min_in_sync);

// The bucket as `leader` leads it in a new epoch. Unless it is in sync or eligible, acknowledged rows may be
// lost: that begins a loss epoch, in which the others follow it whatever they have.
LeaderAndIsr lead(const BucketState& bucket, ServerId leader, size_t min_in_sync, CoordinatorEpoch epoch);

// What an election knows of a bucket's replicas.
struct Electorate {
  std::vector<ServerId> usable;      // may lead and be in sync
  std::vector<ServerId> unfit;       // alive, but better not: it leads on only while nobody else can
  std::vector<ServerId> restarted;   // may not lead on in the epoch in which they led. INV-4
  std::vector<ServerId> unclean;     // came back without all that they had. INV-12
  std::vector<ServerId> incomplete;  // reported a log that lacks committed rows. INV-13
  std::vector<ServerId> crashed;     // of the unfit: registered, but refusing connections or stalled
  bool needs_store = false;          // a new leader must open a KV store first
  size_t min_in_sync = 1;
  CoordinatorEpoch epoch;
  std::vector<ServerId> in_leader_rack = {};  // see table.leader.rack
  std::vector<ServerId> last_resort = {};     // These are elected only if no other candidate is as safe.
};

// The bucket as it is to be from now on; the same as before when nothing has to change.
//   in sync      without those that are unclean; then the usable ones, if there are any, else all
//   leader       the one before, or the first in the order of preference that is usable and in sync
//                (a standby first, then the leader rack; those that just restarted last), else one
//                that is usable and eligible. Without any there is no leader until one comes back, but for
//                one that is unfit: its server tells clients what is wrong.
//   eligible     those that leave the ISR while no remaining member has proven its log, because they
//                crashed, or while a new leader has yet to open its KV store: the leader clears them once it
//                serves
//   epoch        new with another or a restarted leader, and at the retry of an incomplete follower
// A bucket with a single replica is led by it, whatever it has: nobody has more. That begins a loss epoch.
LeaderAndIsr settle(const BucketState& bucket, const Electorate& replicas);

}  // namespace strom::coordinator
