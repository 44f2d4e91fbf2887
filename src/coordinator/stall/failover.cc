// The part of a Settlement that takes replicated buckets away from stalled servers.
#include <algorithm>

#include "base/contains.h"
#include "coordinator/settlement.h"

namespace strom::coordinator {

namespace {

// Returns whether the bucket can take writes without `stalled`, which is a usable member of its ISR.
bool can_do_without(ServerId stalled, const std::vector<ServerId>& healthy, const LeaderAndIsr& now,
                    const Electorate& replicas, size_t minimum) {
  if (healthy.size() < minimum) return false;
  std::vector<ServerId> remaining = now.isr;
  std::erase_if(remaining, [&](ServerId one) {
    return one == stalled || !contains(replicas.usable, one) || contains(replicas.unclean, one);
  });
  // A stalled follower may still replicate, so it stays until enough others are in sync. A leader goes even
  // before that, because the others may be unable to catch up with it.
  if (stalled != now.leader && remaining.size() < minimum) return false;
  return std::ranges::any_of(remaining.empty() ? now.eligible : remaining,
                             [&](ServerId one) { return contains(healthy, one); });
}

}  // namespace

void Settlement::set_stalls(Stalls stalls) {
  stalls_ = std::move(stalls);
  for (const auto& [server, registration] : live_) {
    const auto stall = stalls_.find(server);
    const bool silent = stall != stalls_.end() && stall->second.silent;
    if (silent == state_.is_silent(server)) continue;
    other_servers_ = true;
    if (!silent) uninformed_.insert(server);
  }
}

void Settlement::exclude_stalled(const BucketPlace& place, Electorate& replicas) const {
  const LeaderAndIsr& now = place.bucket->leadership;
  std::vector<ServerId> stalled;
  for (const auto& [server, stall] : stalls_) {
    if (stall.covers_replicated_tables() && contains(replicas.usable, server)) stalled.push_back(server);
  }
  replicas.last_resort = stalled;
  for (const ServerId server : stalled) {
    if (!contains(now.isr, server)) continue;
    std::vector<ServerId> healthy;
    std::vector<ServerId> others;
    for (const ServerId one : replicas.usable) {
      const bool is_healthy = stalls_.at(server).successors.contains(one) && !contains(stalled, one) &&
                              !contains(replicas.restarted, one) && !contains(replicas.incomplete, one);
      (is_healthy ? healthy : others).push_back(one);
    }
    if (!can_do_without(server, healthy, now, replicas, min_in_sync_of(place, min_in_sync_))) continue;
    std::erase(replicas.usable, server);
    replicas.unfit.push_back(server);
    replicas.crashed.push_back(server);
    replicas.last_resort.insert(replicas.last_resort.end(), others.begin(), others.end());
  }
}

}  // namespace strom::coordinator
