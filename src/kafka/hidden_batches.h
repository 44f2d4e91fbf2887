// HiddenBatches: tells which stored batches below the last stable offset hold no committed records.
// Pure; any thread. Format: docs/formats/transaction-log.md.
#pragma once

#include <algorithm>
#include <vector>

#include "format/log_batch.h"
#include "model/transaction_marker.h"

namespace strom::kafka {

class HiddenBatches {
 public:
  HiddenBatches() = default;
  // `aborted` has every range that overlaps the batches in question.
  explicit HiddenBatches(std::vector<model::AbortedRange> aborted) : aborted_(std::move(aborted)) {
    std::ranges::sort(aborted_, {}, key_of);
  }

  // Whether the batch is a marker, or belongs to an aborted transaction.
  bool contains(const format::LogBatchHeader& batch) const {
    if (!batch.is_transactional()) return false;
    if (batch.is_marker()) return true;
    const int64_t producer = model::Producer::of(batch.writer).id;
    const auto next = std::ranges::lower_bound(aborted_, Key(producer, batch.base_offset.value), {}, key_of);
    return next != aborted_.end() && next->producer_id == producer && next->first_offset <= batch.base_offset;
  }

 private:
  using Key = std::pair<int64_t, int64_t>;
  static Key key_of(const model::AbortedRange& range) {
    return {range.producer_id, range.marker_offset.value};
  }

  std::vector<model::AbortedRange> aborted_;
};

}  // namespace strom::kafka
