// Auto-partitioning drops a partition of a lake table only when the lake has all its rows. The leaders
// confirm that and reject writes for a while (a seal), so that no row is acknowledged between the check and
// the drop.
#include "base/logging.h"
#include "coordinator/auto_partition.h"
#include "coordinator/lake/lake.h"
#include "coordinator/lake/replicas.h"

namespace strom::coordinator {

using async::Task;

namespace {

constexpr Millis kSealDuration = std::chrono::seconds(60);
// The rest of the seal is left for the commit to the metadata store.
constexpr Millis kSealUsableFor = std::chrono::seconds(20);
constexpr async::Duration kSealTimeout = std::chrono::seconds(10);

const PartitionState* find_expiring_partition(const TableState* table, const model::PartitionSpec& spec) {
  if (table == nullptr) return nullptr;
  const auto resolved = model::resolve_partition(table->path, table->registration.partition_keys, spec,
                                                 model::PartitionUse::kExisting);
  const auto found = resolved.ok() ? table->partitions.find(resolved->name()) : table->partitions.end();
  return found == table->partitions.end() ? nullptr : &found->second;
}

}  // namespace

Task<void> Lake::expire_partitions() {
  const Settings& settings = coordinator_.settings();
  while (!scope_.stopping()) {
    std::vector<DropPartition> expired;
    for (const auto& [id, tiering] : schedule_.tables()) {
      const TableState* table = coordinator_.state().find_table(id);
      if (table == nullptr) continue;
      for (Event& event : auto_partition_events(*table, now().wall, settings.max_partition_num)) {
        if (auto* drop = std::get_if<DropPartition>(&event)) expired.push_back(std::move(*drop));
      }
    }
    for (DropPartition& event : expired) {
      if (!scope_.stopping()) co_await expire_partition(std::move(event));
    }
    co_await async::sleep_for(loop_, settings.options.get(option::kAutoPartitionCheckInterval),
                              &scope_.stop_source());
  }
}

Task<void> Lake::expire_partition(DropPartition event) {
  const State& state = coordinator_.state();
  const TableState* table = state.find_table(event.path);
  if (table == nullptr) co_return;
  const TableId id = table->id();
  const PartitionState* partition = find_expiring_partition(table, event.spec);
  if (partition == nullptr || verifier_.doubt(id) != nullptr) co_return;
  const PhysicalTablePath path{event.path, partition->name};
  PartitionSeal seal{.valid_until = now().wall + kSealUsableFor.count()};
  LakeNotice notice{.seal = kSealDuration};
  for (const auto& [bucket_id, bucket] : partition->buckets) {
    const TableBucket name{id, partition->registration.partition_id, bucket_id};
    seal.leaders[name] = bucket.leadership.leader_epoch;
    notice.offsets[name] = model::Offset(0);
  }
  const LakeDelivery delivery = co_await notify_lake_replicas(loop_, state, control_, LakeAudience::kLeaders,
                                                              notice, scope_.deadline_after(kSealTimeout));
  if (delivery.sealed.size() == seal.leaders.size() &&
      (co_await verifier_.verify(id, LakeVerifier::Depth::kFiles)).ok()) {
    event.expiry = std::move(seal);
    (void)co_await coordinator_.submit(std::move(event));  // if it fails, the next check tries again
  } else {
    log_info("coordinator", "keeping an expired partition until the lake has its rows partition={}", path);
  }
  // Reaches nobody if the partition is gone.
  notice.seal = Millis(0);
  co_await notify_lake_replicas(loop_, state, control_, LakeAudience::kLeaders, std::move(notice),
                                scope_.deadline_after(kSealTimeout));
}

}  // namespace strom::coordinator
