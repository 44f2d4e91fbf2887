// Standby replicas of primary-key tables must hear of that role: they keep a KV store while they have it.
#include "base/contains.h"
#include "coordinator/election.h"
#include "coordinator/plan.h"

namespace strom::coordinator {

namespace {

// Adds the bucket to the server's NotifyLeaders in `plan`, or to a new one.
void add_to_notice(ServerId server, const BucketLeadership& bucket, Plan& plan) {
  for (Send& send : plan.sends) {
    auto* notice = std::get_if<NotifyLeaders>(&send);
    if (notice != nullptr && notice->server == server) return notice->buckets.push_back(bucket);
  }
  plan.sends.emplace_back(NotifyLeaders{server, {bucket}});
}

void reassign_standby(const State& state, const BucketPlace& place, const TableBucket& bucket, Plan& plan,
                      ServerId additional = model::kNoServer) {
  const LeaderAndIsr& before = place.bucket->leadership;
  BucketLeadership now{place.path(), bucket, place.bucket->replicas,
                       with_standby(*place.table, place.bucket->replicas, before)};
  std::vector<ServerId>& standbys = now.leadership.standby_replicas;
  if (contains(before.isr, additional) && additional != before.leader && !contains(standbys, additional))
    standbys.push_back(additional);
  if (now.leadership == before) return;
  now.leadership.bucket_epoch = before.bucket_epoch.next();
  now.leadership.coordinator_epoch = state.epoch;
  plan.in_parts = true;
  put_leadership(place, bucket, now.leadership, plan);
  if (state.serves(before.leader, bucket)) add_to_notice(before.leader, now, plan);
  tell_standbys(state, before, now, plan);
}

}  // namespace

void tell_standbys(const State& state, const LeaderAndIsr& before, const BucketLeadership& now, Plan& plan) {
  for (const ServerId server : now.replicas) {
    const bool changed =
        contains(before.standby_replicas, server) != contains(now.leadership.standby_replicas, server);
    if (changed && state.serves(server, now.bucket)) add_to_notice(server, now, plan);
  }
}

void add_standby(const State& state, const BucketPlace& place, const TableBucket& bucket, ServerId server,
                 Plan& plan) {
  if (place.table->schema.has_primary_key()) reassign_standby(state, place, bucket, plan, server);
}

void reassign_standbys(const State& state, const TableState& altered, Plan& plan) {
  if (!altered.schema.has_primary_key()) return;
  for (const auto& [id, bucket] : altered.buckets)
    reassign_standby(state, {&altered, nullptr, &bucket}, {altered.id(), std::nullopt, id}, plan);
  for (const auto& [name, partition] : altered.partitions) {
    for (const auto& [id, bucket] : partition.buckets) {
      reassign_standby(state, {&altered, &partition, &bucket},
                       {altered.id(), partition.registration.partition_id, id}, plan);
    }
  }
}

}  // namespace strom::coordinator
