// WriterState: what a log remembers of each idempotent writer: its last five batches. It finds batches that
// were sent twice and gaps in a writer's sequence (INV-5). A Kafka producer (model::Producer) numbers records
// instead of batches, and a batch has the sequence of its last record.
// Lives on: the bucket's shard (and on a worker while the log is loaded). Upstream counterparts:
// server/log/{WriterStateManager,WriterStateEntry,WriterAppendInfo}.
#pragma once

#include <array>
#include <optional>
#include <unordered_map>
#include <vector>

#include "format/log_batch.h"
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

  // Takes a batch that is in the log already, in any order of sequences (recovery).
  void replay(const format::LogBatchHeader& batch);
  // The next batch of a writer, from a snapshot.
  void restore(model::WriterId writer, const WrittenBatch& batch);
  // Forgets writers that wrote nothing since `before`; returns how many.
  size_t expire(model::Timestamp before);

  const Windows& windows() const { return windows_; }
  const SourceState& sources() const { return sources_; }
  SourceState& sources() { return sources_; }
  size_t size() const { return windows_.size() + sources_.entries().size(); }

 private:
  friend class WriterStateUpdate;
  void note_epoch(model::WriterId writer);

  Windows windows_;
  SourceState sources_;
  std::unordered_map<int64_t, int16_t> epochs_;  // the newest of each Kafka producer in windows_
};

// Who appends: a leader takes a new writer only from sequence 0 on; a follower takes what its leader took,
// which may have forgotten a writer earlier than the follower.
enum class AppendOrigin { kLeader, kFollower };

// The effect of one append with all its batches, which happens as a whole or not at all.
class WriterStateUpdate {
 public:
  // A Kafka producer whose ID was issued before `expired_before` may have been forgotten, so it can continue
  // at any sequence.
  WriterStateUpdate(WriterState& state, AppendOrigin origin,
                    model::Timestamp expired_before = model::Timestamp(0))
      : state_(state), origin_(origin), expired_before_(expired_before) {}

  // Looks at the next batch. Returns the original when the leader has it already. kOutOfOrderSequence: a gap,
  // or a batch older than the window. For a Kafka producer also kInvalidProducerId (an old epoch) and
  // kUnknownWriterId. All on a leader only. The batch of a source is not checked: see SourceState::admit().
  Result<std::optional<WrittenBatch>> add(model::WriterId writer, const WrittenBatch& batch);
  void commit();

 private:
  void turn_to(model::WriterId writer);
  Status check_producer(model::Producer producer, model::BatchSequence first) const;

  WriterState& state_;
  AppendOrigin origin_;
  model::Timestamp expired_before_;
  // Most appends are of one writer, who needs no place in a table.
  model::WriterId writer_ = model::kNoWriter;  // of the last batch
  WriterWindow window_;                        // this writer's
  WriterState::Windows others_;
  std::vector<std::pair<model::WriterId, WrittenBatch>> source_batches_;
};

}  // namespace strom::log
