#include "replica/replica_index.h"

namespace strom::replica {

void ReplicaIndex::update(Replica& replica) {
  ++version_;
  entries_.insert_or_assign(replica.bucket(), Entry{.replica = &replica});
  const auto file_under = [this, &replica](ReplicaKind kind, bool applies) {
    std::set<model::TableBucket>& buckets = kinds_[static_cast<size_t>(kind)];
    if (applies) {
      buckets.insert(replica.bucket());
    } else {
      buckets.erase(replica.bucket());
    }
  };
  file_under(ReplicaKind::kTopic, replica.table().is_topic());
  file_under(ReplicaKind::kLake, replica.table().options.lake_enabled || replica.lake().holds_writes());
  file_under(ReplicaKind::kDiskless, replica.is_diskless());
}

void ReplicaIndex::erase(const model::TableBucket& bucket) {
  ++version_;
  entries_.erase(bucket);
  for (std::set<model::TableBucket>& buckets : kinds_) buckets.erase(bucket);
}

ReplicaIndex::Replicas ReplicaIndex::of(model::TableId table) const {
  Replicas found;
  for (auto entry = entries_.lower_bound({table, std::nullopt, model::BucketId(0)});
       entry != entries_.end() && entry->first.table == table; ++entry) {
    found.push_back(entry->second.replica->shared_from_this());
  }
  return found;
}

ReplicaIndex::Replicas ReplicaIndex::of(ReplicaKind kind) const {
  const std::set<model::TableBucket>& buckets = kinds_[static_cast<size_t>(kind)];
  Replicas found;
  found.reserve(buckets.size());
  for (const model::TableBucket& bucket : buckets)
    found.push_back(entries_.at(bucket).replica->shared_from_this());
  return found;
}

// This compares values, so that no change can be missed for want of a notification (INV-13).
ReplicaIndex::Replicas ReplicaIndex::take_changed() {
  Replicas changed;
  for (auto& [bucket, entry] : entries_) {
    Replica& replica = *entry.replica;
    const Progress now{replica.log().version(), replica.high_watermark(), replica.leader_epoch(),
                       replica.trusts_watermark()};
    if (entry.taken == now) continue;
    entry.taken = now;
    changed.push_back(replica.shared_from_this());
  }
  return changed;
}

}  // namespace strom::replica
