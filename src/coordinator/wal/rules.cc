#include "coordinator/wal/rules.h"

#include "base/contains.h"
#include "coordinator/leader_rack.h"
#include "model/names.h"

namespace strom::coordinator {

bool is_diskless(const model::Properties& properties) {
  const std::string* storage = properties.find(model::kStorageKey);
  return storage != nullptr && model::equal_ignoring_case(*storage, to_string(model::TableStorage::kObject));
}

Status check_storage_options(const model::TableOptions& options) {
  if (options.storage != model::TableStorage::kObject || options.replication_factor.value_or(1) == 1)
    return {};
  return make_error(
      ErrorCode::kInvalidConfig,
      "'{}' is {}, but a table with {}=object has one replica, because object storage keeps its "
      "rows; omit the replication factor",
      model::kReplicationFactorKey, *options.replication_factor, model::kStorageKey);
}

// The leader and the assignment differ if a coordinator stopped between writing the two.
LeaderAndIsr hand_to(const BucketState& bucket, ServerId server, CoordinatorEpoch epoch) {
  LeaderAndIsr next = bucket.leadership;
  for (const ServerId former : {bucket.replicas.front(), next.leader}) {
    if (former != model::kNoServer && !contains(next.strays, former)) next.strays.push_back(former);
  }
  std::erase(next.strays, server);
  next.leader = server;
  next.isr = {server};
  next.leader_epoch = next.leader_epoch.next();
  next.bucket_epoch = next.bucket_epoch.next();
  next.coordinator_epoch = epoch;
  return next;
}

void consolidate_tail(const BucketPlace& place, const TableBucket& bucket, model::Offset end, Plan& plan) {
  LeaderAndIsr next = place.bucket->leadership;
  if (!is_diskless(*place.table) || end <= next.wal.consolidated) return;
  next.wal.consolidate(end);
  put_leadership(place, bucket, std::move(next), plan);
}

Plan plan_attach_spans(const State& state, const AttachSpans& event) {
  Plan plan{.in_parts = true};
  std::map<ServerId, std::vector<ReplicaStop>> stops;
  for (const auto& [bucket, attachment] : event.buckets) {
    const auto place = state.find_bucket(bucket);
    if (!place || !is_diskless(*place->table)) continue;
    LeaderAndIsr next = place->bucket->leadership;
    const model::WalSpan& span = attachment.span;
    if (span.epoch != next.leader_epoch || span.epoch <= next.wal.last_epoch() ||
        model::wal_stream_owner(span.stream) != next.leader || span.start < next.wal.consolidated)
      continue;
    // INV-15: only the operator's acceptance gives up rows of earlier spans.
    if (attachment.salvaged_from && next.loss_epoch >= next.wal.last_epoch()) {
      next.wal.spans.clear();
      next.wal.consolidate(std::min(*attachment.salvaged_from, span.start));
    }
    if (!next.wal.spans.empty() && span.start < next.wal.spans.back().start) continue;
    if (place->table->registration.properties.contains(model::kKafkaTopicKey))
      next.wal.lost_at = next.wal.loss_offset(next.loss_epoch, span.start);
    next.wal.attach(span);
    STROM_CHECK(next.wal.consolidated <= span.start, "INV-15: bucket {} would reuse uploaded offsets",
                bucket);
    if (state.is_incomplete(next.leader, bucket))
      plan.changes.emplace_back(EraseFailure{{next.leader, bucket}});
    for (const ServerId stray : next.strays) {
      if (state.servers.contains(stray))
        stops[stray].push_back({bucket, true, next.leader_epoch, false, next.loss_epoch});
    }
    put_leadership(*place, bucket, std::move(next), plan);
  }
  for (auto& [server, replicas] : stops) plan.sends.emplace_back(StopReplicas{server, std::move(replicas)});
  return plan;
}

bool returns_home(const State& state, const BucketPlace& place, const TableBucket& bucket,
                  const ReturnBuckets& event) {
  const ServerId home = place.bucket->leadership.wal.home;
  if (!event.servers.contains(home) || !state.is_sound(home, bucket) || state.is_rebalancing() ||
      state.server_tags.tags.contains(home) || state.is_incomplete(place.bucket->leadership.leader, bucket))
    return false;
  const std::string_view rack = leader_rack_of(*place.table);
  return rack.empty() || state.servers.at(home).rack == rack;
}

}  // namespace strom::coordinator
