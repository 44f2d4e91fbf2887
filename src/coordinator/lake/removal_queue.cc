#include "coordinator/lake/removal_queue.h"

#include <algorithm>

namespace strom::coordinator {

Status RemovalQueue::add(model::TableId table, model::RemovalOrder order, async::Instant now) {
  const RemovalKey key{table, order.id};
  if (find(key) != nullptr) return {};
  if (removals_.size() >= kMaxRemovals) {
    return make_error(ErrorCode::kInvalidTable,
                      "{} removals from lakes are waiting, which is the limit; retry when some have ended",
                      kMaxRemovals);
  }
  removals_.push_back({key, std::make_shared<const model::RemovalOrder>(std::move(order)), now + kLease});
  return {};
}

RemovalQueue::Removal* RemovalQueue::find(RemovalKey key) {
  const auto found = std::ranges::find(removals_, key, &Removal::key);
  return found == removals_.end() ? nullptr : &*found;
}

RemovalQueue::Removal* RemovalQueue::renew(RemovalKey key, async::Instant now) {
  Removal* removal = find(key);
  if (removal == nullptr) return nullptr;
  removal->expires = now + kLease;
  ++removal->requests;
  return removal;
}

RemovalQueue::Removal* RemovalQueue::first_of(model::TableId table) {
  const auto found = std::ranges::find(removals_, table, [](const Removal& one) { return one.key.table; });
  return found == removals_.end() ? nullptr : &*found;
}

bool RemovalQueue::empties(model::TableId table, const std::string& partition) const {
  return std::ranges::any_of(removals_, [&](const Removal& one) {
    return one.key.table == table && one.order->partition == partition;
  });
}

void RemovalQueue::erase(RemovalKey key) {
  removals_.remove_if([key](const Removal& removal) { return removal.key == key; });
}

void RemovalQueue::abandon(RemovalKey key) {
  const Removal* removal = find(key);
  if (removal != nullptr && removal->epoch) abandoned_epochs_[key.table] = *removal->epoch;
  erase(key);
}

void RemovalQueue::abandon_lapsed(async::Instant now) {
  for (auto next = removals_.begin(); next != removals_.end();) {
    const Removal& removal = *next++;
    if (removal.expires <= now) abandon(removal.key);
  }
}

bool RemovalQueue::take_abandoned(TieringRound round) {
  const auto abandoned = abandoned_epochs_.extract(round.table);
  return !abandoned.empty() && abandoned.mapped() == round.epoch;
}

}  // namespace strom::coordinator
