#include "ingest/table_mirror/history.h"

#include <algorithm>
#include <utility>

namespace strom::ingest::table_mirror {

int64_t reached_offset(const BucketState& state, const BucketFacts& facts) {
  return std::max({state.next, state.seen, state.consistent, facts.written});
}

BucketHistory judge_history(const BucketState& state, const BucketFacts& facts) {
  if (state.loss_epoch != kUnknownLossEpoch && facts.loss_epoch != kUnknownLossEpoch &&
      state.loss_epoch != facts.loss_epoch)
    return BucketHistory::kLossEpoch;
  if (facts.end < reached_offset(state, facts)) return BucketHistory::kShorter;
  return facts.start > state.next ? BucketHistory::kExpired : BucketHistory::kIntact;
}

int64_t BucketCursor::begin(BucketState& state, int64_t start) {
  begun_ = true;
  reading_ = false;
  comparing_ = state.seen > start;
  if (!comparing_) return state.next;
  // The offsets after the seen batch had no rows, but in another history they may.
  state.next = std::min(state.next, state.seen);
  return std::min(state.next, state.seen - 1);
}

bool BucketCursor::take(BucketState& state, const ReadBatch& batch) {
  if (std::exchange(reading_, true) && batch.base != batch.first) return false;
  if (comparing_ && batch.end >= state.seen) {
    if (batch.end != state.seen || batch.commit_time != state.seen_time) return false;
    comparing_ = false;
  }
  if (batch.end > state.seen) {
    state.seen = batch.end;
    state.seen_time = batch.commit_time;
  }
  return true;
}

bool BucketCursor::advance(BucketState& state, int64_t offset) const {
  if (comparing_ && offset >= state.seen) return false;
  state.next = std::max(state.next, offset);
  return true;
}

}  // namespace strom::ingest::table_mirror
