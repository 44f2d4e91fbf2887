// WriterState: what a log remembers of each idempotent writer: its last five batches. It finds batches that
// were sent twice and gaps in a writer's sequence (INV-5). A Kafka producer (model::Producer) numbers records
// instead of batches, and a batch has the sequence of its last record. Eviction depends only on the log's
// batches, so replicas and recovery agree. Rationale: docs/decisions/0086-bounded-state.md.
// Lives on: the bucket's shard (and on a worker while the log is loaded). Upstream counterparts:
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
  bool empty() const { return count_ == 0; }  // only of a writer that is not known
  const WrittenBatch& last() const { return batches_[(next_ + kBatches - 1) % kBatches]; }
  std::optional<WrittenBatch> find(model::BatchSequence sequence) const;
  // All that are known, oldest first.
  std::vector<WrittenBatch> batches() const;

 private:
  std::array<WrittenBatch, kBatches> batches_;
  uint8_t next_ = 0;
  uint8_t count_ = 0;
};

class WriterState {
 public:
  using Windows = std::unordered_map<model::WriterId, WriterWindow>;

  // A writer may retry a batch for this long, so it is evicted sooner only above kBurstFactor times the
  // limit.
  static constexpr std::chrono::milliseconds kRetryTime = std::chrono::minutes(5);
  static constexpr size_t kBurstFactor = 5;

  // Sets the limits, and returns how many writers that has evicted.
  size_t limit(const WriterLimits& limits);
  // Takes a batch that is in the log already, in any order of sequences (recovery).
  void replay(const format::LogBatchHeader& batch);
  // Takes the next batch of a writer from a snapshot, and evicts nothing.
  void restore(model::WriterId writer, const WrittenBatch& batch);
  // Forgets writers that wrote nothing since `before`; returns how many.
  size_t expire(model::Timestamp before);

  // Returns the highest evicted ID of each kind of writer. A writer with a higher ID was never evicted.
  std::vector<model::WriterId> highest_evicted() const;
  void note_evicted(model::WriterId writer);

  const Windows& windows() const { return windows_; }
  const SourceState& sources() const { return sources_; }
  SourceState& sources() { return sources_; }
  size_t size() const { return windows_.size() + sources_.entries().size(); }

 private:
  friend class WriterStateUpdate;

  // The writers of one kind, which evict only each other.
  struct Pool {
    // Each writer has one entry. Appends do not update its offset; longest_idle() does.
    using Entry = std::pair<model::Offset, model::WriterId>;
    std::priority_queue<Entry, std::vector<Entry>, std::greater<>> by_offset;
    model::Timestamp newest{0};
    model::WriterId highest_evicted = model::kNoWriter;
  };

  Pool& pool_of(model::WriterId writer);
  WriterWindow& window_for(model::WriterId writer, const WrittenBatch& batch);
  void append(model::WriterId writer, const WrittenBatch& batch);
  Windows::iterator longest_idle(Pool& pool);
  void forget_longest_idle(Pool& pool);
  void forget_before(Pool& pool, model::Timestamp before);
  void evict(Pool& pool);
  Status admit_key(model::Timestamp now);

  WriterLimits limits_;
  Windows windows_;
  Pool issued_;       // IDs from INIT_WRITER, and Kafka producers
  Pool short_lived_;  // model::kShortLivedWriters
  Pool keys_;         // model::kSingleBatchWriters, which only expire
  SourceState sources_;
  std::unordered_map<int64_t, int16_t> epochs_;  // the newest of each Kafka producer in windows_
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
  // The batch of a source is not checked: see SourceState::admit().
  Result<std::optional<WrittenBatch>> add(model::WriterId writer, const WrittenBatch& batch);
  void commit();

 private:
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
  std::vector<std::pair<model::WriterId, WrittenBatch>> earlier_batches_;
  std::optional<std::pair<model::WriterId, WrittenBatch>> last_batch_;
};

}  // namespace strom::log
