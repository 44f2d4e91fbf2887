#include "server/tablet/historical_buckets.h"

namespace strom::server {

using async::Task;

namespace {

constexpr size_t kMaxWaitingPerBucket = 256;

}  // namespace

std::shared_ptr<HistoricalTurn::Bucket> HistoricalBuckets::of(const replica::Replica& replica) {
  auto& bucket = buckets_[replica.bucket()];
  if (bucket == nullptr) bucket = std::make_shared<HistoricalTurn::Bucket>(replica.loop());
  return bucket;
}

size_t HistoricalBuckets::release() {
  size_t bytes = 0;
  std::erase_if(buckets_, [&bytes](const auto& entry) {
    HistoricalTurn::Bucket& bucket = *entry.second;
    const auto replica = bucket.replica.lock();
    const bool leads = replica != nullptr && replica->is_leader();
    if (leads && replica->lake().end()) bucket.tail.release(*replica->lake().end());
    if (entry.second.use_count() == 1 && !leads) return true;
    bytes += bucket.tail.bytes();
    return false;
  });
  return bytes;
}

Task<Result<HistoricalTurn>> HistoricalTurn::take(TabletShard& shard,
                                                  std::shared_ptr<replica::Replica> replica,
                                                  std::shared_ptr<const HistoricalTarget> target) {
  if (shard.historical == nullptr) shard.historical = std::make_shared<HistoricalBuckets>();
  const std::shared_ptr<Bucket> bucket = shard.historical->of(*replica);
  if (bucket->waiting >= kMaxWaitingPerBucket) {
    co_return make_error(ErrorCode::kHistoricalPartitionThrottled,
                         "{} requests wait for bucket {} of {}; retry", bucket->waiting,
                         replica->bucket().bucket, replica->path());
  }
  ++bucket->waiting;
  async::Turns::Turn next = co_await bucket->turns.next();
  --bucket->waiting;
  HistoricalTurn turn(bucket, std::move(replica), std::move(next));
  STROM_CO_TRY(co_await turn.catch_up(shard, *target));
  co_return std::move(turn);
}

Status HistoricalTurn::check_still_leads() const {
  if (replica_->is_leader() && replica_->leader_epoch() == epoch_) return {};
  return make_error(ErrorCode::kNotLeaderOrFollower,
                    "this server is not the leader of bucket {}; refresh the metadata", replica_->bucket());
}

Task<Status> HistoricalTurn::catch_up(const TabletShard& shard, const HistoricalTarget& target) {
  const MetadataCache::Table* cached = shard.metadata.find(replica_->bucket().table);
  if (cached == nullptr)
    co_return make_error(ErrorCode::kUnknownTableOrBucket, "table {} not found", replica_->path().path);
  table_ = STROM_CO_TRY(co_await replica_->kv_table(cached->info));
  epoch_ = replica_->leader_epoch();
  STROM_CO_TRY(check_still_leads());
  Bucket& bucket = *bucket_;
  if (bucket.replica.lock() != replica_ || bucket.epoch != epoch_ ||
      bucket.schema != table_->schemas().latest_id()) {
    bucket.replica = replica_;
    bucket.epoch = epoch_;
    bucket.schema = table_->schemas().latest_id();
    bucket.tail = HistoricalTail();
    bucket.began_empty = replica_->log().end_offset() == model::Offset(0);
  }
  const model::Offset end = replica_->log().end_offset();
  if (!replica_->lake().end() && !bucket.began_empty) {
    co_return make_error(ErrorCode::kHistoricalPartitionThrottled,
                         "the lake offsets of {} are not loaded yet; retry", replica_->path());
  }
  bucket.tail.release(replica_->lake().end().value_or(model::Offset(0)));
  while (bucket.tail.end() < end && replica_->loop().now() < target.deadline) {
    const log::ReadResult read = STROM_CO_TRY(
        co_await replica_->tiers().read({.from = bucket.tail.end(), .upper_bound = end, .check_crc = true}));
    auto decode = [table = table_.get(), records = read.records] {
      return read_historical_changes(*table, records.view());
    };
    auto changes = STROM_CO_TRY(
        co_await async::run_on(target.services->runtime().pool(), replica_->loop(), std::move(decode)));
    STROM_CO_TRY(check_still_leads());
    bucket.tail.add(std::move(changes), read.next_offset);
  }
  if (replica_->loop().now() < target.deadline) co_return Status();
  co_return make_error(ErrorCode::kHistoricalPartitionThrottled,
                       "timed out waiting for bucket {} of {}; retry", replica_->bucket().bucket,
                       replica_->path());
}

}  // namespace strom::server
