// CoordinatorLoop: runs a state machine over one bucket of an internal table, for one leader epoch. The
// coordinators of consumer groups and of transactions derive from it.
//
//     operation -> state machine (memory) -> one write for all that changed meanwhile -> results are released
//
// Memory is ahead of the store, but a confirmed result never is (INV-14). A failed write is repeated, in
// order, until it succeeds or the epoch ends. Lives on: the bucket's shard.
// Design: docs/decisions/0058-consumer-groups.md.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "async/scope.h"
#include "base/clock.h"
#include "base/log_gate.h"
#include "base/result.h"
#include "model/ids.h"

namespace strom::server {

enum class Consistency : uint8_t {
  // The result is released at once. It may show changes that are not durable, or come from a deposed leader.
  kImmediate,
  // The result is released when all changes up to it are durable, and the replicas have confirmed the leader.
  kConfirmed,
};

class CoordinatorLoop {
 public:
  // Called exactly once, and must not call the coordinator. After an error the result must not be used, and
  // the operation may or may not take effect. All errors are temporary, unless the table is corrupt.
  using Release = std::move_only_function<void(Status)>;

  virtual ~CoordinatorLoop() = default;

  // Loads the state, and serves it until the epoch ends or the scope stops. The coordinator must stay until
  // it is finished, and the bucket's next one must not start before.
  async::Task<void> run();
  bool is_finished() const { return finished_; }

 protected:
  // Constants for log lines and errors, such as "groups", "consumer groups" and "group".
  struct Names {
    std::string_view logger;
    std::string_view contents;
    std::string_view subject;
  };
  // Runs at most once, and then passes its argument to finish(), at once or later.
  using Operation = std::move_only_function<void(Release)>;

  // `scope` outlives it.
  CoordinatorLoop(async::TaskScope& scope, model::BucketId bucket, Names names);

  // Operations run in the order of these calls. They are queued while the state is loaded. One that is
  // expected to be kConfirmed is refused while writes fail.
  void enqueue(Consistency expected, Operation operation, Release release);
  void finish(Consistency consistency, Release release);
  // Wakes the writer and the timer as needed. Call it after a change outside of an operation or a tick.
  void notice_changes();
  // Closes the coordinator if its epoch has ended.
  bool is_open();
  Millis monotonic_time() const;
  async::TaskScope& scope() const { return scope_; }
  model::BucketId bucket() const { return bucket_; }

 private:
  // The first two have the contracts of GroupStore.
  virtual bool is_leader() const = 0;
  virtual bool is_replicated() const = 0;
  virtual async::Task<Status> load() = 0;
  // Applies timeouts. It is called at next_deadline(), and at least twice a second.
  virtual void tick() = 0;
  virtual Millis next_deadline() const = 0;
  virtual bool has_changes() const = 0;
  // Adds the changed rows to those of failed writes, and returns whether there are any rows.
  virtual bool collect_changes() = 0;
  // Stores the collected rows, even if there are none, and forgets them if that succeeds.
  virtual async::Task<Status> write_changes() = 0;
  // Finishes all operations that are waiting in the state machine. The coordinator has closed.
  virtual void abort_requests() = 0;
  // Waits for the derived class's own tasks, and frees the state. No other of these functions follows.
  virtual async::Task<void> discard() = 0;

  struct Queued {
    Consistency expected;
    Operation operation;
    Release release;
  };

  void close(Error reason);
  async::Task<void> keep_time();
  async::Task<bool> keep_writing();

  async::TaskScope& scope_;
  const model::BucketId bucket_;
  const Names names_;
  bool loaded_ = false;
  bool finished_ = false;
  std::optional<Error> closed_;
  std::optional<Error> write_failure_;  // of the last write
  std::vector<Queued> queued_;          // until the state is loaded
  std::vector<Release> unconfirmed_;    // results that wait for the next write
  Millis next_tick_{0};
  async::WaitList timer_;
  async::WaitList writer_;
  LogGate failure_log_;
};

}  // namespace strom::server
