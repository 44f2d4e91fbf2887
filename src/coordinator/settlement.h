// Settlement: after something has changed with the tablet servers, decides anew who leads the buckets and who
// is in sync, and whom to tell. Part of a plan; election.h has the rules. Upstream counterpart:
// coordinator/statemachine/TableBucketStateMachine.
#pragma once

#include <set>

#include "coordinator/election.h"
#include "coordinator/plan.h"

namespace strom::coordinator {

class Settlement {
 public:
  // What is decided goes into `plan`. Both outlive it.
  Settlement(const State& state, size_t min_in_sync, Plan& plan);

  // --- what has changed, before the first bucket
  // A server registered itself: it learns all its roles, and does not lead on in an epoch of the process
  // before.
  void join(ServerId server, const model::TabletServerRegistration& registration);
  void leave(ServerId server);
  // A server is about to stop: it leads on only what nobody else can lead.
  void stop(ServerId server) { stopping_.insert(server); }
  // A server refuses connections: it keeps only the buckets that no other replica can lead.
  void crash(ServerId server);
  // That verdict was wrong. The server learns all its roles, since it got no control requests meanwhile.
  void reconnect(ServerId server);
  // Replaces the stall verdicts. A server that is no longer silent learns all its roles.
  void set_stalls(Stalls stalls);
  // A server can't serve its replica of a bucket; or it may try again, as leader in a new epoch only.
  void fail(const Replica& replica, bool incomplete) {
    failed_.insert(replica);
    if (incomplete) incomplete_.insert(replica);
  }
  void retry(const Replica& replica) { retried_.insert(replica); }

  // Who leads the bucket from now on.
  ServerId decide(const BucketPlace& place, const TableBucket& bucket);
  // Adds the orders: to the replicas first, then to the caches of all servers, where there is news for them.
  void tell_servers();

 private:
  bool is_usable(const Replica& replica) const;
  Electorate electorate(const BucketPlace& place, const TableBucket& bucket) const;
  // stall/failover.cc
  void exclude_stalled(const BucketPlace& place, Electorate& replicas) const;
  // wal/failover.cc
  BucketLeadership settle_diskless(const BucketPlace& place, const TableBucket& bucket);
  ServerId last_cache(const BucketPlace& place, const TableBucket& bucket) const;
  bool must_leave(const Replica& replica) const;
  bool may_relieve(ServerId owner, const Replica& successor) const;
  ServerId choose_successor(const BucketPlace& place, const TableBucket& bucket);

  const State& state_;
  Plan& plan_;
  const size_t min_in_sync_;
  std::map<ServerId, model::TabletServerRegistration> live_;
  bool other_servers_ = false;  // are alive than before
  std::set<ServerId> joined_;
  std::set<ServerId> uninformed_;  // those that joined or reconnected
  std::set<ServerId> crashed_;
  Stalls stalls_;
  std::set<ServerId> restarted_;
  std::set<ServerId> unclean_;
  std::set<ServerId> stopping_;
  std::set<Replica> failed_;
  std::set<Replica> incomplete_;  // of those
  std::set<Replica> retried_;
  std::map<ServerId, std::vector<BucketLeadership>> notices_;
  std::vector<BucketLeadership> all_;       // for the uninformed
  std::vector<BucketLeadership> new_ones_;  // buckets in a new leader epoch
  // Of diskless buckets that change their server.
  std::map<ServerId, size_t> diskless_load_;
  std::map<DeletionKey, model::BucketAssignments> reassigned_;
};

}  // namespace strom::coordinator
