// TopicTransactions: what a replica of a topic does for Kafka transactions. It admits their batches, appends
// their markers, and repairs what lost snapshots or lost data have left. Error codes in capitals are Kafka's.
// Lives on: the bucket's shard. Rationale: docs/decisions/0104-transactions-in-the-log.md.
#pragma once

#include "log/log.h"
#include "replica/durability.h"
#include "replica/transaction_recovery.h"

namespace strom::replica {

// A transactional batch for a topic.
struct TransactionalAppend {
  Slice stored;
  // What the coordinator gave when it confirmed that the transaction lists this bucket. Without it, the batch
  // can only continue an open transaction.
  std::optional<model::TransactionNumber> number = std::nullopt;
  Acks acks = Acks::kAll;
  async::Instant deadline;
  bool may_resume = false;      // see log::AppendOptions
  bool starts_at_zero = false;  // Version 2 of the protocol: an epoch without batches needs sequence 0.
};

class TopicTransactions {
 public:
  explicit TopicTransactions(Replica& owner) : replica_(owner), recovery_(owner) {}

  // Whether the log, with the appends in flight, has an open transaction of this producer in this epoch.
  bool is_open(model::Producer producer) const;
  // Like Replica::append_to_topic(), with these further errors:
  // - INVALID_TXN_STATE: the transaction with that number has its marker, or there is neither a number nor an
  //   open transaction.
  // - kInvalidProducerId: the bucket has a newer epoch.
  // - kNotEnoughReplicas, which clients retry: an earlier transaction of the producer has yet to be aborted,
  //   or the transactions are not known yet.
  async::Task<Result<AppendAnswer>> append(TransactionalAppend batch);
  // Appends the marker, unless its number is not above the producer's last one, and returns once it or that
  // last one is committed. A bucket that refuses other writes for its lake or a drop still takes markers. All
  // errors but kInvalidTable (not a topic) call for a retry.
  async::Task<Status> append_marker(model::TransactionMarker marker, async::Instant deadline);
  // Aborts the transaction if it is still open at that offset, and returns whether it was. The marker uses no
  // number and keeps the epoch. Errors: those of append_marker().
  async::Task<Result<bool>> abort(model::OpenTransaction transaction, async::Instant deadline);
  // Oldest first, with the appends in flight. Without any, this neither allocates nor searches. For all
  // producers, see Log::writers().producers().
  std::vector<model::OpenTransaction> open() const;
  TransactionRecovery& recovery() { return recovery_; }
  const TransactionRecovery& recovery() const { return recovery_; }

  // The rest is for the replica and the recovery.
  model::Offset last_stable_offset() const;
  Status admit_plain(ByteView stored) const;
  Status admit_transactional(ByteView stored, std::optional<model::TransactionNumber> number);
  async::Task<Status> write_marker(model::TransactionMarker marker, async::Instant deadline);
  // Makes the transactions known, and ends those that data loss has left open.
  void review();

 private:
  log::Log& log() const;
  Status admit_in_transaction(int64_t producer_id) const;
  bool needs_repair() const;
  async::Task<void> repair();
  async::Task<Status> rebuild();

  Replica& replica_;
  TransactionRecovery recovery_;
  // The first offsets of open transactions whose producer has since used a newer epoch.
  std::vector<model::Offset> overtaken_;
  bool repairs_ = false;  // repair() runs
};

}  // namespace strom::replica
