// WriterState: what a log remembers of each idempotent writer: its last five batches. It finds batches that
// were sent twice and gaps in a writer's sequence (INV-5). A Kafka producer (model::Producer) numbers records
// instead of batches, a batch has the sequence of its last record, and only its newest epoch is kept.
// Eviction depends only on the log's batches, so replicas and recovery agree, and spares producers with an
// open transaction. Rationale: docs/decisions/0086-bounded-state.md. Lives on: the bucket's shard (and on a
// worker while the log is loaded). Upstream counterparts:
// server/log/{WriterStateManager,WriterStateEntry,WriterAppendInfo}.
#pragma once

#include <array>
#include <optional>
#include <queue>
#include <unordered_map>
#include <vector>

#include "format/log_batch.h"
#include "log/config.h"
#include "log/source_state.h"
#include "log/transaction_state.h"
#include "model/topic.h"

namespace strom::log {

// A batch that was appended.
struct WrittenBatch {
  model::BatchSequence sequence;
  model::Offset last_offset;
  int32_t offset_delta = 0;
  model::Timestamp timestamp;
  model::Offset base_offset() const { return last_offset - offset_delta; }
  friend bool operator==(const WrittenBatch&, const WrittenBatch&) = default;
};

// The sequence after `sequence`; after 2^31 - 1 comes 0.
model::BatchSequence next_sequence(model::BatchSequence sequence);

// The last batches of one writer.
class WriterWindow {
 public:
  static constexpr size_t kBatches = 5;
  void add(const WrittenBatch& batch);
  bool empty() const { return count_ == 0; }  // of an unknown writer, or of an epoch that has only a marker
  const WrittenBatch& last() const { return batches_[(next_ + kBatches - 1) % kBatches]; }
  std::optional<WrittenBatch> find(model::BatchSequence sequence) const;
  // All that are known, oldest first.
  std::vector<WrittenBatch> batches() const;

 private:
  friend class WriterState;
  friend class WriterStateUpdate;

  void start_epoch(int16_t epoch) {
    next_ = count_ = 0;
    epoch_ = epoch;
  }

  std::array<WrittenBatch, kBatches> batches_;
  uint8_t next_ = 0;
  uint8_t count_ = 0;
  int16_t epoch_ = 0;        // of a Kafka producer
  bool has_marker_ = false;  // in WriterState::markers_
  bool is_queued_ = false;   // in its pool's heap
};

// The last marker of a Kafka producer.
struct LastMarker {
  // The low 31 bits of the highest transaction number, or kNoSequence if no marker had one.
  model::BatchSequence number = model::kNoSequence;
  model::Offset offset;
  model::Timestamp timestamp;
  bool raised_epoch = false;  // A marker began the current epoch, whose first batch must have sequence 0.

  // Whether the transaction with that number has ended. Numbers are compared modulo 2^31.
  bool covers(model::TransactionNumber transaction) const;
  friend bool operator==(const LastMarker&, const LastMarker&) = default;
};

class WriterState {
 public:
  // A Kafka producer is listed under its writer ID of epoch 0.
  using Windows = std::unordered_map<model::WriterId, WriterWindow>;

  // A writer may retry a batch for this long, so it is evicted sooner only above kBurstFactor times the
  // limit.
  static constexpr std::chrono::milliseconds kRetryTime = std::chrono::minutes(5);
  static constexpr size_t kBurstFactor = 5;
  // A producer that has had a marker is forgotten after being idle for this long.
  static constexpr std::chrono::milliseconds kTransactionalExpiration = std::chrono::hours(24);

  // Sets the limits, and returns how many writers that has evicted.
  size_t limit(const WriterLimits& limits);
  // Takes a batch that is in the log already, in any order of sequences (recovery).
  void replay(const format::LogBatchHeader& batch);
  // Takes the next batch of a writer from a snapshot, and evicts nothing.
  void restore(model::WriterId writer, const WrittenBatch& batch);
  // The same for a producer's last marker, which comes after its batches.
  void restore(model::Producer producer, const LastMarker& marker);
  // Forgets writers that wrote nothing since `before`; returns how many.
  size_t expire(model::Timestamp before);
  // The same for producers that have had a marker, by kTransactionalExpiration.
  size_t expire_transactional(model::Timestamp now);

  // Returns the highest evicted ID of each kind of writer. A writer with a higher ID was never evicted.
  std::vector<model::WriterId> highest_evicted() const;
  void note_evicted(model::WriterId writer);

  const Windows& windows() const { return windows_; }
  // Returns the writer ID, with its epoch, of an entry of windows().
  static model::WriterId writer_of(const Windows::value_type& entry);
  // Returns the newest epoch of a Kafka producer, if it is known.
  std::optional<int16_t> epoch_of(int64_t producer_id) const;
  // Returns null if the producer has had no marker, or is forgotten.
  const LastMarker* last_marker(int64_t producer_id) const;
  // By producer ID.
  std::vector<model::ActiveProducer> producers() const;
  const TransactionState& transactions() const { return transactions_; }
  TransactionState& transactions() { return transactions_; }
  const SourceState& sources() const { return sources_; }
  SourceState& sources() { return sources_; }
  size_t size() const { return windows_.size() + sources_.entries().size(); }

 private:
  friend class WriterStateUpdate;

  // The writers of one kind, which evict only each other.
  struct Pool {
    // Each writer has one entry. Appends do not update its offset; longest_idle() does. It also removes the
    // entry of a producer with an open transaction, which the marker adds again.
    using Entry = std::pair<model::Offset, model::WriterId>;
    std::priority_queue<Entry, std::vector<Entry>, std::greater<>> by_offset;
    size_t size = 0;
    model::Timestamp newest{0};
    model::WriterId highest_evicted = model::kNoWriter;
  };

  struct LastUse {
    model::Offset offset;
    model::Timestamp timestamp;
  };

  Pool& pool_of(model::WriterId writer);
  WriterWindow& window_for(model::WriterId writer, LastUse use);
  void append(model::WriterId writer, const WrittenBatch& batch, format::TransactionRole role);
  void append_marker(model::Producer producer, const WrittenBatch& batch, bool aborts);
  LastUse last_use(const Windows::value_type& entry) const;
  bool is_in_transaction(model::WriterId writer) const;
  // Returns the end if every writer of the pool has an open transaction.
  Windows::iterator longest_idle(Pool& pool);
  void forget(Pool& pool, Windows::iterator longest_idle);
  void forget_before(Pool& pool, model::Timestamp before);
  void evict(Pool& pool);
  Status admit_key(model::Timestamp now);

  WriterLimits limits_;
  Windows windows_;
  Pool issued_;       // IDs from INIT_WRITER, and Kafka producers
  Pool short_lived_;  // model::kShortLivedWriters
  Pool keys_;         // model::kSingleBatchWriters, which only expire
  SourceState sources_;
  std::unordered_map<int64_t, LastMarker> markers_;  // by producer ID
  TransactionState transactions_;
};

// Who appends: a leader takes a new writer only from sequence 0 on; a follower takes what its leader took,
// which may have forgotten a writer earlier than the follower.
enum class AppendOrigin { kLeader, kFollower };

// The effect of one append with all its batches, which happens as a whole or not at all.
class WriterStateUpdate {
 public:
  // With `may_resume`, a writer that the log may have forgotten can continue at any sequence.
  WriterStateUpdate(WriterState& state, AppendOrigin origin, bool may_resume = false)
      : state_(state), origin_(origin), may_resume_(may_resume) {}

  // Looks at the next batch. Returns the original when the leader has it already. Only a leader fails:
  // - kOutOfOrderSequence: a gap, or a batch older than the window.
  // - kUnknownWriterId: the batch needs `may_resume`.
  // - kInvalidProducerId: an old epoch of a Kafka producer.
  // - kOperationNotAttempted: the bucket has its limit of idempotency keys.
  // The batch of a source is not checked: see SourceState::admit(). Nor is a marker, which a leader must
  // append alone.
  Result<std::optional<WrittenBatch>> add(model::WriterId writer, const WrittenBatch& batch,
                                          format::TransactionRole role = format::TransactionRole::kNone);
  void commit();

 private:
  struct Added {
    model::WriterId writer;
    WrittenBatch batch;
    format::TransactionRole role;
  };

  void turn_to(model::WriterId writer);
  Status check_epoch(model::Producer producer, model::BatchSequence first) const;
  Status check_unknown(model::BatchSequence first) const;
  Result<std::optional<WrittenBatch>> check(const WrittenBatch& batch) const;

  WriterState& state_;
  AppendOrigin origin_;
  bool may_resume_;
  // Most appends have one batch, which needs no allocation.
  model::WriterId writer_ = model::kNoWriter;  // of the last batch
  WriterWindow window_;                        // this writer's
  WriterState::Windows others_;
  std::vector<Added> earlier_batches_;
  std::optional<Added> last_batch_;
};

}  // namespace strom::log
