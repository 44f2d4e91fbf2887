// GroupCoordinator: serves the consumer groups of one bucket of the internal table, for one leader epoch.
//
//     operation -> GroupSet (memory) -> one write for all that changed meanwhile -> results are released
//
// Memory is ahead of the store, but a confirmed result never is (INV-14). A failed write is repeated, in
// order, until it succeeds or the epoch ends. Lives on: the bucket's shard.
// Design: docs/decisions/0058-consumer-groups.md.
#pragma once

#include <memory>

#include "async/scope.h"
#include "base/log_gate.h"
#include "kafka/group/group_set.h"
#include "server/groups/group_store.h"

namespace strom::server {

enum class GroupConsistency : uint8_t {
  // The result is released at once. It may show changes that are not durable, or come from a deposed leader.
  kImmediate,
  // The result is released when all changes up to it are durable, and the replicas have confirmed the leader.
  kConfirmed,
};

struct GroupRequest {
  using Finish = std::move_only_function<void()>;

  GroupConsistency consistency = GroupConsistency::kConfirmed;
  // Runs at most once. It calls `finish` once, when it has its result, which may be in a reply of the set.
  std::move_only_function<void(kafka::GroupSet& groups, kafka::GroupTime now, Finish finish)> operation;
  // Called exactly once, and must not call the coordinator. After an error the result must not be used, and
  // the operation may or may not take effect. All errors are temporary, unless the table is corrupt.
  std::move_only_function<void(Status)> release;
};

class GroupCoordinator {
 public:
  // `scope` and `clock` outlive it.
  GroupCoordinator(async::TaskScope& scope, const Clock& clock, model::BucketId bucket,
                   std::unique_ptr<GroupStore> store, const kafka::GroupLimits& limits);

  // Loads the groups, and serves them until the epoch ends or the scope stops. The coordinator must stay
  // until it is finished, and the bucket's next one must not start before.
  async::Task<void> run();
  bool is_finished() const { return finished_; }

  // Operations run in the order of these calls. They are queued while the groups are loaded.
  void submit(GroupRequest request);

 private:
  using Release = std::move_only_function<void(Status)>;

  kafka::GroupTime now() const;
  // Closes the coordinator if its epoch has ended.
  bool is_open();
  void close(Error reason);
  void execute(GroupRequest request);
  void finish(GroupConsistency consistency, Release release);
  async::Task<Status> load();
  async::Task<void> keep_time();
  async::Task<bool> keep_writing();

  async::TaskScope& scope_;
  const Clock& clock_;
  const model::BucketId bucket_;
  std::unique_ptr<GroupStore> store_;  // null once it has finished
  const Millis expiry_interval_;
  std::unique_ptr<kafka::GroupSet> groups_;  // null once it has finished
  bool loaded_ = false;
  bool finished_ = false;
  std::optional<Error> closed_;
  std::optional<Error> write_failure_;  // of the last write
  std::vector<GroupRequest> queued_;    // until the groups are loaded
  std::vector<Release> unconfirmed_;    // results that wait for the next write
  Millis next_tick_{0};
  async::WaitList timer_;
  async::WaitList writer_;
  LogGate failure_log_;
};

}  // namespace strom::server
