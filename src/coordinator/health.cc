#include "coordinator/health.h"

#include "coordinator/dropped/plan.h"

namespace strom::coordinator {

namespace {

// A leader that is told of other replicas in sync goes on as it was.
bool leads_already(const State& before, const BucketLeadership& told) {
  if (!before.is_reachable(told.leadership.leader)) return false;
  const auto place = before.find_bucket(told.bucket);
  return place && place->bucket->leadership.leader_epoch == told.leadership.leader_epoch;
}

}  // namespace

void PendingLeaders::note(const State& before, const Plan& plan) {
  for (const Change& change : plan.changes) {
    if (const auto* kept = std::get_if<PutDropped>(&change)) {
      each_bucket_of(kept->dropped.table,
                     [this](const TableBucket& bucket, const auto&) { epochs_.erase(bucket); });
    }
    if (const auto* kept = std::get_if<PutReplacement>(&change)) {
      const TableId table = kept->replacement.record.table;
      for (const auto& [name, partition] : kept->replacement.partitions) {
        for (const auto& [id, bucket] : partition.buckets)
          epochs_.erase({table, partition.registration.partition_id, id});
      }
    }
    const auto* dropped = std::get_if<PutDeletion>(&change);
    if (dropped == nullptr) continue;
    for (const auto& [bucket, server] : dropped->deletion.remaining) epochs_.erase(bucket);
  }
  for (const Send& send : plan.sends) {
    // Only a leader that has taken its role changes the ISR.
    if (const auto* news = std::get_if<UpdateMetadata>(&send); news != nullptr && news->only_isr) {
      for (const BucketLeadership& changed : news->update.buckets)
        confirm(changed.bucket, changed.leadership.leader_epoch);
    }
    const auto* notice = std::get_if<NotifyLeaders>(&send);
    if (notice == nullptr) continue;
    for (const BucketLeadership& told : notice->buckets) {
      if (told.leadership.leader == notice->server && !leads_already(before, told))
        epochs_[told.bucket] = told.leadership.leader_epoch;
    }
  }
}

void PendingLeaders::confirm(const TableBucket& bucket, LeaderEpoch epoch) {
  auto found = epochs_.find(bucket);
  if (found != epochs_.end() && found->second == epoch) epochs_.erase(found);
}

HealthStatus ClusterHealth::status() const {
  if (active_leaders < buckets) return HealthStatus::kRed;
  return in_sync < replicas ? HealthStatus::kYellow : HealthStatus::kGreen;
}

ClusterHealth cluster_health(const State& state, const PendingLeaders& pending) {
  ClusterHealth health;
  state.each_bucket([&](const BucketPlace& place, const TableBucket& bucket) {
    const LeaderAndIsr& leadership = place.bucket->leadership;
    health.replicas += static_cast<int32_t>(place.bucket->replicas.size());
    health.in_sync += static_cast<int32_t>(leadership.isr.size());
    ++health.buckets;
    const bool led = state.serves(leadership.leader, bucket) && state.is_reachable(leadership.leader);
    if (led && !pending.contains(bucket)) ++health.active_leaders;
  });
  return health;
}

}  // namespace strom::coordinator
