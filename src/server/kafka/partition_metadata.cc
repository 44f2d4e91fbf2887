#include "server/kafka/partition_metadata.h"

#include "server/kafka/cut_off.h"
#include "server/kafka/kafka_shard.h"

namespace strom::server {

using kafka::MetadataResponse;

async::Task<Status> check_metadata_is_current(const KafkaCall& call) {
  // An empty cache would tell clients that their topics were deleted.
  if (!call.services().tablet().has_roles)
    co_return make_error(ErrorCode::kNetwork, "this server has not received the cluster's metadata yet");
  if (call.services().tablet().has_stale_metadata) co_return stale_metadata();
  if (!(co_await call.services().home(check_not_cut_off)).ok()) co_return stale_metadata();
  co_return Status();
}

MetadataResponse::Partition describe_partition(const KafkaCall& call, const Topic& topic, int32_t index) {
  MetadataResponse::Partition partition{.error = kafka::Code::kLeaderNotAvailable, .index = index};
  const MetadataCache::Buckets& buckets = call.services().metadata().find(topic.table->table_id)->buckets;
  const auto found = buckets.find(model::BucketId(index));
  if (found == buckets.end()) return partition;
  const BucketMetadata& bucket = found->second;
  partition.leader_epoch = bucket.leader_epoch.value;
  if (bucket.leader && call.shard.broker(*bucket.leader, call.listener()) != nullptr) {
    partition.error = kafka::Code::kNone;
    partition.leader = bucket.leader->value;
  }
  for (const model::ServerId replica : bucket.replicas) {
    partition.replicas.push_back(replica.value);
    if (!call.services().metadata().servers().contains(replica))
      partition.offline_replicas.push_back(replica.value);
  }
  for (const model::ServerId replica : bucket.isr) partition.isr.push_back(replica.value);
  return partition;
}

}  // namespace strom::server
