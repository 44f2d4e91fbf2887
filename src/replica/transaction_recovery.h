// TransactionRecovery: what data loss in a bucket means for its Kafka transactions. A transaction is "cut
// off" if it was open where the log may have lost its end, so that its marker may be lost. The leader ends
// those by itself, and tells coordinators which transactions must not commit. Lives on: the bucket's shard.
// Format: docs/formats/transaction-log.md. Rationale: docs/decisions/0104-transactions-in-the-log.md.
#pragma once

#include <functional>
#include <set>
#include <vector>

#include "async/event_loop.h"
#include "async/task.h"
#include "model/assignment.h"
#include "model/table_bucket.h"
#include "model/transaction_marker.h"

namespace strom::replica {

class Inventory;
class LakeSource;
class Replica;

// A marker that the leader writes on its own has this number.
inline constexpr model::TransactionNumber kNoTransactionNumber{-1};

// A commit whose markers a coordinator is still delivering.
struct DecidedCommit {
  model::Producer producer;  // in its writes
  model::TransactionNumber number;
  bool has_own_epoch = false;  // as in protocol version 2
};
// Aborts these producers' undecided transactions in the bucket at their coordinators, and returns the decided
// commits. It fails unless all coordinators respond.
using SettleTransactions = std::function<async::Task<Result<std::vector<DecidedCommit>>>(
    model::TableBucket, std::vector<model::Producer>)>;

// The content of a log's file `loss-offset`.
struct LossOffset {
  model::LeaderEpoch epoch;
  model::Offset offset;

  static std::optional<LossOffset> parse(std::string_view text);
  std::string to_string() const;
};

class TransactionRecovery {
 public:
  explicit TransactionRecovery(Replica& owner) : replica_(owner) {}

  // Sets the log's lost_at() for the role's loss epoch. It must end before the replica takes that role.
  async::Task<Status> prepare(const model::LeaderAndIsr& role);
  // Returns that offset for a replicated log, and stores it beside the log.
  async::Task<Result<model::Offset>> record_loss(const model::LeaderAndIsr& role) const;
  // Returns false if the bucket has certainly lost nothing that it acknowledged during the last `period`.
  bool may_have_lost_within(Millis period) const;
  // Returns whether the bucket has all that the producer's ongoing transaction, which began `age` ago, wrote
  // to it. Every error calls for a retry.
  Result<bool> can_commit(model::Producer producer, Millis age) const;

  bool has_cut_off() const;
  // Appends a marker for each cut-off transaction. It fails while an outcome cannot be read.
  async::Task<Status> end_cut_off();
  // Returns the offset that a follower must reach to join the ISR. It includes those markers, so a later
  // leader need not know where the loss was.
  model::Offset isr_floor() const;

 private:
  async::Task<Result<std::set<model::Offset>>> committed_at_coordinators();
  async::Task<Result<std::set<model::Offset>>> committed_in_lake();

  Replica& replica_;
  model::LeaderEpoch loss_epoch_{-1};
  async::Instant learned_;  // when this process first heard of that epoch
};

}  // namespace strom::replica
