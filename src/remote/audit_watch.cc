#include "remote/audit_watch.h"

#include <algorithm>
#include <utility>

namespace strom::remote {

// Each bucket has a fixed moment in the interval, so a restart does not postpone its scrub.
bool ScrubWindow::contains(const model::TableBucket& bucket) const {
  if (interval_ms <= 0) return false;
  constexpr uint64_t kSpread = 0x9E3779B97F4A7C15;
  const auto phase = static_cast<int64_t>(std::hash<model::TableBucket>{}(bucket)*kSpread %
                                          static_cast<uint64_t>(interval_ms));
  return (from_ms + phase) / interval_ms != (to_ms + phase) / interval_ms;
}

std::optional<ScrubWindow> AuditWatch::tick(model::Timestamp now, Signals signals) {
  constexpr int64_t kLongestLookaheadMs = 60'000;
  const int64_t last_tick_ms = std::exchange(ticked_ms_, now.value);
  const Signals before = std::exchange(seen_, signals);
  const bool is_due = interval_ms_ > 0 && (now.value >= covered_ms_ || now.value < last_tick_ms);
  if (!std::exchange(has_work_, false) && !is_due && signals == before) return std::nullopt;
  // A new leader has missed the part of the last window that was still to come.
  const int64_t from_ms = signals.roles != before.roles ? std::min(last_tick_ms, covered_ms_) : covered_ms_;
  if (is_due) covered_ms_ = now.value + std::min(interval_ms_ / 100, kLongestLookaheadMs);
  return ScrubWindow{from_ms, covered_ms_, interval_ms_};
}

}  // namespace strom::remote
