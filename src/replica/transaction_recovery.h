// TransactionRecovery: what data loss in a bucket means for its Kafka transactions. A transaction is "cut
// off" if it was open where the log may have lost its end, so that its marker may be lost. The leader ends
// those by itself, and tells coordinators which transactions must not commit. Lives on: the bucket's shard.
// Format: docs/formats/transaction-log.md. Rationale: docs/decisions/0104-transactions-in-the-log.md.
#pragma once

#include <set>

#include "async/event_loop.h"
#include "async/task.h"
#include "model/assignment.h"
#include "model/transaction_marker.h"

namespace strom::replica {

class Inventory;
class LakeSource;
class Replica;

// A marker that the leader writes on its own has this number.
inline constexpr model::TransactionNumber kNoTransactionNumber{-1};

class TransactionRecovery {
 public:
  explicit TransactionRecovery(Replica& owner) : replica_(owner) {}

  // Sets the log's lost_at() for the role's loss epoch. It must end before the replica takes that role.
  async::Task<void> prepare(const model::LeaderAndIsr& role);
  // Returns that offset for a replicated log, and stores it beside the log.
  async::Task<model::Offset> record_loss(const model::LeaderAndIsr& role) const;
  // Returns false if the bucket has certainly lost nothing that it acknowledged during the last `period`.
  bool may_have_lost_within(Millis period) const;
  // A batch with this first sequence is about to open a transaction.
  void note_opening(model::Producer producer, int64_t sequence);
  // Returns whether the bucket has all that the producer's ongoing transaction, which began `age` ago, wrote
  // to it. Every error calls for a retry.
  Result<bool> can_commit(model::Producer producer, Millis age) const;

  bool has_cut_off() const;
  // Appends a marker for each cut-off transaction. `is_last_attempt` accepts an unreadable lake.
  async::Task<Status> end_cut_off(bool is_last_attempt);
  // Returns the offset that a follower must reach to join the ISR. It includes those markers, so a later
  // leader need not know where the loss was.
  model::Offset isr_floor() const;

 private:
  async::Task<Result<std::set<model::Offset>>> committed_in_lake();

  Replica& replica_;
  model::LeaderEpoch loss_epoch_{-1};
  async::Instant learned_;  // when this process first heard of that epoch
  // The producers that were unknown, but opened their transaction past sequence 0. Each had expired, or has
  // lost batches.
  std::set<int64_t> resumed_;
};

}  // namespace strom::replica
