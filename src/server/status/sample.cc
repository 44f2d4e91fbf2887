#include "server/status/sample.h"

#include <algorithm>

#include "kv/indexes.h"
#include "rpc/yield.h"

namespace strom::server {

namespace {

// A shard serves requests between so many replicas, which take a few milliseconds.
constexpr size_t kReplicasPerTurn = 256;

struct ShardSample {
  std::vector<ReplicaSample> replicas;
  std::map<model::TableId, TableSample> tables;  // without a path if they have only traffic on this shard
  replica::Traffic total;
  size_t online_replicas = 0;
  size_t offline_replicas = 0;
  int64_t log_bytes = 0;
};

bool needs_sample(replica::Replica& replica) {
  if (replica.is_leader()) return true;
  const remote::TieringActivity& uploads = replica.tiers().activity();
  return uploads.uploaded_segments > 0 || uploads.errors > 0;
}

void add_to_sample(TabletShard& shard, replica::Replica& replica, model::Timestamp now, ShardSample& sample) {
  if (needs_sample(replica)) sample.replicas.push_back(sample_replica(replica, now));
  sample.log_bytes += static_cast<int64_t>(replica.log().size_bytes());
  const model::TableId id = replica.bucket().table;
  if (sample.tables.contains(id)) return;
  const MetadataCache::Table* cached = shard.metadata.find(id);
  const model::TableInfo& table = cached != nullptr ? *cached->info : replica.table();
  sample.tables[id] = {table.path, table.has_primary_key(), table.options.lake_enabled, {}, {}};
}

async::Task<Result<ShardSample>> sample_shard(TabletShard& shard, model::Timestamp now) {
  const auto& replicas = shard.replicas.replicas();
  std::vector<model::TableBucket> buckets;
  buckets.reserve(replicas.size());
  for (const auto& entry : replicas) buckets.push_back(entry.first);
  ShardSample sample;
  sample.replicas.reserve(buckets.size());
  size_t visited = 0;
  for (const model::TableBucket& bucket : buckets) {
    const auto open = replicas.find(bucket);
    if (open == replicas.end()) continue;  // It has closed during an earlier turn.
    add_to_sample(shard, *open->second, now, sample);
    if (++visited % kReplicasPerTurn == 0) co_await rpc::Yield{open->second->loop()};
  }
  replica::TrafficLedger& ledger = shard.replicas.traffic();
  ledger.retire([&](model::TableId table) { return shard.metadata.find(table) == nullptr; });
  for (const auto& [table, traffic] : ledger.tables()) sample.tables[table].traffic = *traffic;
  sample.total = ledger.total();
  sample.online_replicas = shard.replicas.replicas().size();
  sample.offline_replicas = shard.replicas.offline().size();
  co_return sample;
}

void sample_indexes(const kv::Indexes& indexes, ReplicaSample& sample) {
  for (const auto& [columns, index] : indexes.all()) {
    sample.index_bytes += static_cast<int64_t>(index->size_bytes());
    if (index->is_wanted() && !index->is_complete()) ++sample.incomplete_indexes;
  }
}

void merge_table_sample(TableSample part, TableSample& sum) {
  sum.traffic.add(part.traffic);
  if (part.path.table.empty()) return;
  sum.path = std::move(part.path);
  sum.has_primary_key = part.has_primary_key;
  sum.has_lake = part.has_lake;
}

}  // namespace

void LeaderTotals::add(const ReplicaSample& replica) {
  if (!replica.leader) return;
  const int64_t kv = replica.kv_bytes.value_or(0);
  const auto remote = static_cast<int64_t>(replica.remote.remote_bytes);
  ++leaders;
  rows += replica.rows.value_or(0);
  has_transactions = has_transactions || replica.has_transactions;
  log_bytes += replica.log_bytes;
  kv_bytes += kv;
  index_bytes += replica.index_bytes;
  incomplete_indexes += replica.incomplete_indexes;
  remote_bytes += remote;
  backlog_bytes += static_cast<int64_t>(replica.remote.backlog_bytes);
  lake_pending += replica.lake_pending();
  max_lake_lag = std::max(max_lake_lag, replica.lake_lag);
  max_bucket_bytes = std::max(max_bucket_bytes, replica.log_bytes + remote + kv);
  max_bucket_rows = std::max(max_bucket_rows, replica.rows.value_or(0));
  if (replica.remote.last_error.empty()) return;
  ++failing_uploads;
  upload_error = replica.remote.last_error;
  upload_cause = replica.remote.last_cause;
  unshared = replica.remote.unshared;
}

ReplicaSample sample_replica(replica::Replica& replica, model::Timestamp now) {
  const log::Log& log = replica.log();
  // Retention affects only the backlog of closed segments.
  const remote::Retention retention = log.segment_count() > 1 ? replica.retention(now) : remote::Retention();
  ReplicaSample sample{.bucket = replica.bucket(),
                       .partition = replica.path().partition.value_or(""),
                       .leader = replica.is_leader(),
                       .local_start = log.start_offset(),
                       .high_watermark = replica.high_watermark(),
                       .log_end = log.end_offset(),
                       .last_write = log.max_timestamp(),
                       .is_topic = replica.table().is_topic(),
                       .log_bytes = static_cast<int64_t>(log.size_bytes()),
                       .segments = static_cast<int32_t>(log.segment_count()),
                       .remote = replica.tiers().stats(retention, replica.high_watermark()),
                       .writes = replica.writes(),
                       .readable_end = replica.readable_end(),
                       .has_transactions = log.transactions().is_used()};
  const model::Offset start =
      std::min(sample.remote.remote_start.value_or(sample.local_start), sample.local_start);
  if (start == model::Offset(0) || !sample.remote.enabled || replica.tiers().last_remote() != nullptr)
    sample.log_start = start;
  // Like markers, the holes of a mirror take offsets.
  sample.has_transactions = sample.has_transactions || replica.has_mirror_holes(start);
  if (const auto lag = sample.leader ? replica.lake().last_lag(now) : std::nullopt) {
    sample.lake_end = lag->lake_end;
    sample.lake_lag = lag->age;
  }
  sample.standby_offset = replica.standby_offset();
  if (const kv::KvTablet* store = replica.state_if_open()) {
    sample.kv_bytes = static_cast<int64_t>(store->store_bytes());
    sample.rows = store->mark().row_count;
    if (store->indexes() != nullptr) sample_indexes(*store->indexes(), sample);
  } else if (!replica.table().has_primary_key() && !replica.is_historical() && sample.log_start &&
             !sample.has_transactions) {
    sample.rows = std::max<int64_t>(sample.high_watermark - start - sample.remote.removed_records, 0);
  }
  return sample;
}

async::Task<Result<ServerSample>> sample_server(const Services& services) {
  const model::Timestamp now = services.now();
  ServerSample server;
  std::vector<ShardSample> shards;
  shards.reserve(services.tablet_shards());
  size_t sampled = 0;
  for (size_t index = 0; index < services.tablet_shards(); ++index) {
    ShardSample shard = STROM_CO_TRY(co_await services.tablet(
        index, [now](TabletShard& tablet) { return sample_shard(tablet, now); }, Services::stopping));
    sampled += shard.replicas.size();
    shards.push_back(std::move(shard));
  }
  server.replicas.reserve(sampled);
  for (ShardSample& shard : shards) {
    for (auto& [id, table] : shard.tables) merge_table_sample(std::move(table), server.tables[id]);
    for (ReplicaSample& replica : shard.replicas) {
      server.tables[replica.bucket.table].totals.add(replica);
      server.totals.add(replica);
      server.replicas.push_back(std::move(replica));
      if (server.replicas.size() % kReplicasPerTurn == 0) co_await rpc::Yield{services.loop()};
    }
    server.traffic.add(shard.total);
    server.online_replicas += shard.online_replicas;
    server.offline_replicas += shard.offline_replicas;
    server.log_bytes += shard.log_bytes;
  }
  std::erase_if(server.tables, [](const auto& entry) { return entry.second.path.table.empty(); });
  co_return server;
}

}  // namespace strom::server
