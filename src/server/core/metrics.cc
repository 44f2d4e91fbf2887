#include "server/core/metrics.h"

namespace strom::server {

namespace {

struct SnapshotCounts {
  size_t snapshots = 0;
  uint64_t bytes = 0;  // files that several snapshots share count once

  void add(const coordinator::BucketState& bucket) {
    snapshots += bucket.snapshots.size();
    for (const model::KvSnapshotNode& one : bucket.snapshots)
      bytes += &one == &bucket.snapshots.front() ? one.bytes : one.added_bytes;
  }
};

}  // namespace

void CoordinatorMetrics::take(const coordinator::Coordinator& coordinator) const {
  const bool leading = coordinator.leads();
  const coordinator::State none;
  const coordinator::State& state = leading ? coordinator.state() : none;
  const coordinator::ClusterHealth health = leading ? coordinator.health() : coordinator::ClusterHealth();
  size_t partition_count = 0, remaining = 0, lost = 0, led_kv = 0, lagging = 0;
  std::set<model::ServerId> missing;
  SnapshotCounts counts;
  for (const auto& [path, table] : state.tables) partition_count += table.partitions.size();
  state.each_bucket([&](const coordinator::BucketPlace& place, const model::TableBucket&) {
    counts.add(*place.bucket);
    const model::LeaderAndIsr& leadership = place.bucket->leadership;
    const bool is_led = leadership.leader != model::kNoServer;
    lost += leadership.isr.empty() && leadership.eligible.empty() ? 1 : 0;
    led_kv += is_led && place.table->schema.has_primary_key() ? 1 : 0;
    lagging += is_led && leadership.isr.size() < place.bucket->replicas.size() ? 1 : 0;
    for (const model::ServerId server : place.bucket->replicas) {
      if (!state.is_reachable(server)) missing.insert(server);
    }
  });
  for (const auto& [key, deletion] : state.deletions) remaining += deletion.remaining.size();
  leads.set(leading ? 1 : 0);
  servers.set(static_cast<double>(state.servers.size() - state.crashed.size()));
  missing_servers.set(static_cast<double>(missing.size()));
  under_replicated.set(static_cast<double>(lagging));
  tables.set(static_cast<double>(state.tables.size()));
  partitions.set(static_cast<double>(partition_count));
  buckets.set(health.buckets);
  offline_buckets.set(health.buckets - health.active_leaders);
  lost_buckets.set(static_cast<double>(lost));
  pending_leaders.set(leading ? static_cast<double>(coordinator.pending_leaders()) : 0);
  kv_leaders.set(static_cast<double>(led_kv));
  events.set(static_cast<double>(coordinator.waiting_events()));
  to_delete.set(static_cast<double>(remaining));
  size_t leased_count = 0;
  for (const auto& [id, lease] : state.leases) leased_count += lease.snapshots.size();
  snapshots.set(static_cast<double>(counts.snapshots));
  snapshot_bytes.set(static_cast<double>(counts.bytes));
  leases.set(static_cast<double>(state.leases.size()));
  leased.set(static_cast<double>(leased_count));
  garbage.set(static_cast<double>(state.garbage.size()));
}

}  // namespace strom::server
