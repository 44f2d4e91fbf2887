// TransactionState: the open and the recently aborted Kafka transactions of a log. It is the part of the
// WriterState that gives the last stable offset. The next marker of a batch's producer decides that batch, so
// a state that starts empty at any offset is exact for the batches from there on. Pure.
// Format: docs/formats/transaction-log.md. Rationale: docs/decisions/0104-transactions-in-the-log.md.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "model/transaction_marker.h"

namespace strom::log {

class TransactionState {
 public:
  // A segment ends once it has this many aborted ranges, which bounds the memory and the snapshots.
  static constexpr size_t kAbortsPerSegment = 8192;
  // Above this, the oldest ended transactions are joined, which only delays the last stable offset.
  static constexpr size_t kMaxEnded = 1024;

  // A transaction whose marker may not be committed yet.
  struct Ended {
    model::Offset first_offset;
    model::Offset marker_offset;
    friend bool operator==(const Ended&, const Ended&) = default;
  };

  // What a snapshot stores besides the open transactions.
  struct History {
    bool is_used = false;  // The log has had a transactional batch or a marker.
    // Transactions that were open at this offset are not accounted for. 0: all are.
    model::Offset known_from{0};
    model::Offset last_abort{-1};  // No later marker has an aborted range.
    // `aborted` has the ranges of all markers from this offset on, in the order of the markers.
    model::Offset aborted_from{0};
    std::vector<model::AbortedRange> aborted = {};
    std::vector<Ended> ended = {};  // Both offsets increase.
    friend bool operator==(const History&, const History&) = default;
  };

  TransactionState() = default;
  explicit TransactionState(History history) : history_(std::move(history)) {}

  // Takes a transactional batch, which has no effect if its producer has an open transaction.
  void open(const model::OpenTransaction& transaction);
  // Takes a marker, which has no effect on the ranges unless its producer has an open transaction.
  void end(int64_t producer_id, model::Offset marker_offset, bool aborts);
  // The markers before this offset are committed.
  void note_committed(model::Offset high_watermark);
  // Forgets the aborted ranges, which the snapshot at `base` has.
  void start_segment(model::Offset base);
  // The log continues at `offset` after batches that are unknown.
  void restart_at(model::Offset offset);
  // Declares that no transaction was open at known_from. Earlier segments may have aborted ranges if
  // `had_aborts` is set.
  void mark_known(bool had_aborts);
  // Replaces the aborted ranges with those of the markers from `from` on.
  void set_aborted(model::Offset from, std::vector<model::AbortedRange> ranges);

  const History& history() const { return history_; }
  bool is_used() const { return history_.is_used; }
  bool is_known() const { return history_.known_from.value == 0; }
  bool is_segment_full() const { return history_.aborted.size() >= kAbortsPerSegment; }
  // By first offset.
  const std::map<model::Offset, model::OpenTransaction>& open() const { return open_; }
  // Returns null if the producer has no open transaction.
  const model::OpenTransaction* find_open(int64_t producer_id) const;
  // The first offset of the oldest transaction without a marker below the high watermark, if that is lower.
  model::Offset last_stable_offset(model::Offset high_watermark) const;

 private:
  History history_;
  std::map<model::Offset, model::OpenTransaction> open_;
  std::map<int64_t, model::Offset> open_by_producer_;
};

}  // namespace strom::log
