// Moves: replicas of buckets that are brought to other servers. Part of a plan: the new replicas join the old
// ones and catch up; when all that shall stay are in sync, the others are taken away in one step with the
// change of leaders.
//   [0,1,2]  --add [1,3,0]-->  [0,1,2,3]  --assign [1,3,0], leader 1-->  [1,3,0], 2 is deleted
// Upstream counterpart: CoordinatorEventProcessor.onBucketReassignment.
#pragma once

#include "coordinator/plan.h"

namespace strom::coordinator {

// Adds to `plan` the assignment node of a table or partition, with these buckets changed.
void write_assignment(const State& state, const DeletionKey& key, const model::BucketAssignments& changed,
                      Plan& plan);

// Hands diskless buckets back to their homes.
Plan plan_return_buckets(const State& state, const ReturnBuckets& event);

class Moves {
 public:
  // What is decided goes into `plan`. Both outlive it. Each bucket once.
  Moves(const State& state, size_t min_in_sync, Plan& plan)
      : state_(state), min_in_sync_(min_in_sync), plan_(plan) {}

  // Gives the bucket replicas on more servers, in a new leader epoch.
  void add(const BucketPlace& place, const TableBucket& bucket, const std::vector<ServerId>& servers);
  // The bucket's replicas from now on; the others are deleted. `leader` is one of them, and in sync.
  void assign(const BucketPlace& place, const TableBucket& bucket, const std::vector<ServerId>& replicas,
              ServerId leader);
  // Moves a diskless bucket, which takes one step and copies nothing.
  void hand_over(const BucketPlace& place, const TableBucket& bucket, ServerId server);
  // Lets the next leader of a primary-key bucket build its KV store, as a standby.
  void prepare(const BucketPlace& place, const TableBucket& bucket, ServerId leader) {
    add_standby(state_, place, bucket, leader, plan_);
  }
  // Adds the assignments and the orders.
  void finish();

 private:
  void put(const BucketPlace& place, const TableBucket& bucket, std::vector<ServerId> replicas,
           LeaderAndIsr leadership);

  const State& state_;
  const size_t min_in_sync_;
  Plan& plan_;
  std::map<DeletionKey, std::map<BucketId, std::vector<ServerId>>> assignments_;
  std::map<ServerId, NotifyLeaders> notices_;
  std::map<ServerId, StopReplicas> stops_;
  std::vector<BucketLeadership> news_;
};

}  // namespace strom::coordinator
