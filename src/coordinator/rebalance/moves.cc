#include "coordinator/rebalance/moves.h"

#include "base/contains.h"
#include "coordinator/election.h"
#include "coordinator/restore_election.h"
#include "coordinator/wal/rules.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using metastore::Operation;
namespace node_paths = model::node_paths;

void Moves::add(const BucketPlace& place, const TableBucket& bucket, const std::vector<ServerId>& servers) {
  std::vector<ServerId> replicas = place.bucket->replicas;
  for (ServerId server : servers) {
    if (!contains(replicas, server)) replicas.push_back(server);
  }
  LeaderAndIsr next = place.bucket->leadership;
  // A server may have had a replica before: what that one claimed must not pass for the new one.
  next.leader_epoch = next.leader_epoch.next();
  if (awaits_restore_election(place.bucket->leadership)) next.loss_epoch = next.leader_epoch;
  next.bucket_epoch = next.bucket_epoch.next();
  next.coordinator_epoch = state_.epoch;
  put(place, bucket, std::move(replicas), std::move(next));
}

void Moves::assign(const BucketPlace& place, const TableBucket& bucket, const std::vector<ServerId>& replicas,
                   ServerId leader) {
  LeaderAndIsr next = place.bucket->leadership;
  auto goes = [&replicas](ServerId server) { return !contains(replicas, server); };
  std::vector<ServerId> in_sync = next.isr;
  std::erase_if(in_sync, goes);
  set_in_sync(next, std::move(in_sync), min_in_sync_);
  std::erase_if(next.eligible, goes);
  std::erase_if(next.unclean, goes);
  for (ServerId server : place.bucket->replicas) {
    if (goes(server) && !contains(next.strays, server)) next.strays.push_back(server);
  }
  if (leader == next.leader) {
    next.bucket_epoch = next.bucket_epoch.next();
    next.coordinator_epoch = state_.epoch;
  } else {
    next = lead({replicas, std::move(next)}, leader, min_in_sync_, state_.epoch);
  }
  put(place, bucket, replicas, with_standby(*place.table, replicas, std::move(next)));
}

void Moves::hand_over(const BucketPlace& place, const TableBucket& bucket, ServerId server) {
  LeaderAndIsr next = hand_to(*place.bucket, server, state_.epoch);
  next.wal.home = model::kNoServer;
  put(place, bucket, {server}, std::move(next));
}

void Moves::put(const BucketPlace& place, const TableBucket& bucket, std::vector<ServerId> replicas,
                LeaderAndIsr leadership) {
  std::erase_if(leadership.strays, [&replicas](ServerId server) { return contains(replicas, server); });
  const std::vector<ServerId>& before = place.bucket->replicas;
  const BucketLeadership told{place.path(), bucket, replicas, leadership};
  for (const auto& [server, registration] : state_.servers) {
    const bool stays = contains(replicas, server), goes = !stays && contains(before, server);
    if (!stays && !goes) continue;
    NotifyLeaders& notice = notices_[server];
    notice.server = server;
    notice.buckets.push_back(told);
    if (!goes) continue;
    // Who led until now must hear at once that it does no more; only then its replica is deleted.
    notice.buckets.back().replicas = before;
    if (awaits_recovery(*place.table, leadership)) continue;
    StopReplicas& stop = stops_[server];
    stop.server = server;
    stop.replicas.push_back({bucket, true, leadership.leader_epoch, false, leadership.loss_epoch});
  }
  news_.push_back(told);
  assignments_[{bucket.table, bucket.partition}][bucket.bucket] = replicas;
  plan_.changes.push_back(
      PutReplicas{place.table->path, place.partition_name(), bucket.bucket, std::move(replicas)});
  put_leadership(place, bucket, std::move(leadership), plan_);
}

void write_assignment(const State& state, const DeletionKey& key, const model::BucketAssignments& changed,
                      Plan& plan) {
  const auto place = state.find_bucket({key.first, key.second, changed.begin()->first});
  const Buckets& buckets = place->partition == nullptr ? place->table->buckets : place->partition->buckets;
  model::BucketAssignments all;
  for (const auto& [id, bucket] : buckets) all[id] = bucket.replicas;
  for (const auto& [id, replicas] : changed) all[id] = replicas;
  if (key.second) {
    plan.writes.push_back(
        Operation::put(node_paths::partition_assignment(*key.second),
                       to_buffer(model::PartitionAssignment{key.first, std::move(all)}.to_json())));
  } else {
    plan.writes.push_back(Operation::put(node_paths::table_assignment(key.first),
                                         to_buffer(model::TableAssignment{std::move(all)}.to_json())));
  }
}

void Moves::finish() {
  for (const auto& [key, changed] : assignments_) write_assignment(state_, key, changed, plan_);
  for (auto& [server, notice] : notices_) plan_.sends.push_back(std::move(notice));
  if (!news_.empty()) {
    UpdateMetadata update;
    for (const auto& [server, registration] : state_.servers) update.servers.push_back(server);
    update.update.buckets = std::move(news_);
    plan_.sends.push_back(std::move(update));
  }
  for (auto& [server, stop] : stops_) plan_.sends.push_back(std::move(stop));
}

Plan plan_return_buckets(const State& state, const ReturnBuckets& event) {
  Plan plan{.in_parts = true};
  Moves moves(state, 1, plan);
  state.each_bucket([&](const BucketPlace& place, const TableBucket& bucket) {
    if (returns_home(state, place, bucket, event))
      moves.hand_over(place, bucket, place.bucket->leadership.wal.home);
  });
  moves.finish();
  return plan;
}

}  // namespace strom::coordinator
