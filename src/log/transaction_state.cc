#include "log/transaction_state.h"

#include <algorithm>

namespace strom::log {

using model::Offset;

void TransactionState::open(const model::OpenTransaction& transaction) {
  history_.is_used = true;
  if (open_by_producer_.try_emplace(transaction.producer.id, transaction.first_offset).second)
    open_.emplace(transaction.first_offset, transaction);
}

void TransactionState::end(int64_t producer_id, Offset marker_offset, bool aborts) {
  history_.is_used = true;
  const auto found = open_by_producer_.find(producer_id);
  if (found == open_by_producer_.end()) return;
  const Offset first = found->second;
  open_by_producer_.erase(found);
  open_.erase(first);
  if (aborts) {
    history_.aborted.push_back({producer_id, first, marker_offset});
    history_.last_abort = std::max(history_.last_abort, marker_offset);
  }
  // Those that began later and ended earlier never hold the last stable offset back.
  std::vector<Ended>& ended = history_.ended;
  while (!ended.empty() && ended.back().first_offset > first) ended.pop_back();
  ended.push_back({first, marker_offset});
  if (ended.size() <= kMaxEnded) return;
  constexpr size_t kJoined = kMaxEnded / 2;
  ended[kJoined].first_offset = ended.front().first_offset;
  ended.erase(ended.begin(), ended.begin() + kJoined);
}

void TransactionState::note_committed(Offset high_watermark) {
  std::vector<Ended>& ended = history_.ended;
  ended.erase(ended.begin(), std::ranges::lower_bound(ended, high_watermark, {}, &Ended::marker_offset));
}

void TransactionState::start_segment(Offset base) {
  if (history_.is_used) set_aborted(base, {});
}

void TransactionState::restart_at(Offset offset) { *this = TransactionState(History{.known_from = offset}); }

void TransactionState::mark_known(bool had_aborts) {
  if (had_aborts && !is_known()) {
    history_.is_used = true;
    history_.last_abort = std::max(history_.last_abort, history_.known_from - 1);
    history_.aborted_from = std::max(history_.aborted_from, history_.known_from);
  }
  history_.known_from = Offset(0);
}

void TransactionState::set_aborted(Offset from, std::vector<model::AbortedRange> ranges) {
  history_.is_used = true;
  if (!ranges.empty()) history_.last_abort = std::max(history_.last_abort, ranges.back().marker_offset);
  history_.aborted_from = from;
  history_.aborted = std::move(ranges);
}

const model::OpenTransaction* TransactionState::find_open(int64_t producer_id) const {
  const auto found = open_by_producer_.find(producer_id);
  return found == open_by_producer_.end() ? nullptr : &open_.at(found->second);
}

Offset TransactionState::last_stable_offset(Offset high_watermark) const {
  Offset stable = open_.empty() ? high_watermark : std::min(high_watermark, open_.begin()->first);
  const auto pending = std::ranges::lower_bound(history_.ended, high_watermark, {}, &Ended::marker_offset);
  if (pending != history_.ended.end()) stable = std::min(stable, pending->first_offset);
  return stable;
}

}  // namespace strom::log
