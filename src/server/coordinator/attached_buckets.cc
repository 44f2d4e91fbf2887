#include "server/coordinator/attached_buckets.h"

#include <algorithm>

#include "coordinator/dropped/plan.h"
#include "coordinator/restore_election.h"

namespace strom::server {

using model::ServerId;
using model::TableBucket;

AttachedBuckets survey_buckets(const coordinator::Coordinator& active, const coordinator::TableState& table,
                               const std::set<model::PartitionId>* partitions) {
  const coordinator::State& state = active.state();
  const bool salvages = coordinator::min_in_sync(state, active.settings()) <= 1;
  AttachedBuckets found;
  coordinator::each_bucket_of(table, [&](const TableBucket& name, const coordinator::BucketState& bucket) {
    if (partitions != nullptr && (!name.partition || !partitions->contains(*name.partition))) return;
    const model::LeaderAndIsr& now = bucket.leadership;
    const auto is_incomplete = [&](ServerId server) { return state.is_incomplete(server, name); };
    const auto is_usable = [&](ServerId server) { return state.is_usable(server, name); };
    const bool is_restored = coordinator::awaits_restore_election(now);
    const bool has_no_candidate = now.isr.empty() && now.eligible.empty();
    bool is_lost =
        std::ranges::all_of(now.isr, is_incomplete) && std::ranges::all_of(now.eligible, is_incomplete);
    if (has_no_candidate) {
      is_lost = (!now.unclean.empty() && std::ranges::all_of(now.unclean, is_incomplete)) ||
                (!salvages && !is_restored && bucket.replicas.size() > 1);
    }
    if (is_lost) {
      found.lost.push_back(name);
    } else if (now.leader != model::kNoServer && is_usable(now.leader)) {
      found.opening += active.is_activating(name) ? 1 : 0;
    } else {
      ++(has_no_candidate && std::ranges::any_of(bucket.replicas, is_usable) ? found.opening : found.away);
    }
  });
  return found;
}

}  // namespace strom::server
