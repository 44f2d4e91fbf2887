#include "server/status/sample.h"

#include <algorithm>

#include "kv/indexes.h"
#include "replica/visible_start.h"
#include "rpc/yield.h"

namespace strom::server {

namespace {

// A shard serves requests between so many replicas, which take a few milliseconds.
constexpr size_t kReplicasPerTurn = 256;

enum class SampleDepth : uint8_t { kTotals, kReplicas };

// The shards add to it one after the other.
struct Sampling {
  model::Timestamp now;
  SampleDepth depth;
  size_t shards;
  ServerSample server = {};  // A table has no path until one of its replicas is found.
};

bool needs_sample(replica::Replica& replica) {
  if (replica.is_leader()) return true;
  const remote::TieringActivity& uploads = replica.tiers().activity();
  return uploads.uploaded_segments > 0 || uploads.errors > 0;
}

void add_to_sample(TabletShard& shard, replica::Replica& replica, Sampling& sampling) {
  ServerSample& server = sampling.server;
  server.log_bytes += static_cast<int64_t>(replica.log().size_bytes());
  TableSample& table = server.tables[replica.bucket().table];
  if (table.path.table.empty()) {
    const MetadataCache::Table* cached = shard.metadata.find(replica.bucket().table);
    const model::TableInfo& info = cached != nullptr ? *cached->info : replica.table();
    table.path = info.path;
    table.has_primary_key = info.has_primary_key();
    table.has_lake = info.options.lake_enabled;
  }
  if (!needs_sample(replica)) return;
  ReplicaSample sample = sample_replica(replica, sampling.now);
  table.totals.add(sample);
  server.totals.add(sample);
  server.future.add(sample, sampling.now);
  if (sampling.depth == SampleDepth::kReplicas) server.replicas.push_back(std::move(sample));
}

async::Task<Status> sample_shard(TabletShard& shard, std::shared_ptr<Sampling> sampling) {
  ServerSample& server = sampling->server;
  const auto& replicas = shard.replicas.replicas();
  std::vector<model::TableBucket> buckets;
  buckets.reserve(replicas.size());
  for (const auto& entry : replicas) buckets.push_back(entry.first);
  // Growing the vector would move all samples in one turn. The shards have similar numbers of replicas.
  if (sampling->depth == SampleDepth::kReplicas && server.replicas.empty())
    server.replicas.reserve((buckets.size() + buckets.size() / 4) * sampling->shards);
  size_t visited = 0;
  for (const model::TableBucket& bucket : buckets) {
    const auto open = replicas.find(bucket);
    if (open == replicas.end()) continue;  // It has closed during an earlier turn.
    add_to_sample(shard, *open->second, *sampling);
    if (++visited % kReplicasPerTurn == 0) co_await rpc::Yield{open->second->loop()};
  }
  replica::TrafficLedger& ledger = shard.replicas.traffic();
  ledger.retire([&](model::TableId table) { return shard.metadata.find(table) == nullptr; });
  for (const auto& [table, traffic] : ledger.tables()) server.tables[table].traffic.add(*traffic);
  server.traffic.add(ledger.total());
  server.online_replicas += replicas.size();
  server.offline_replicas += shard.replicas.offline().size();
  co_return Status();
}

async::Task<Result<ServerSample>> sample_shards(const Services& services, SampleDepth depth) {
  const auto sampling = std::make_shared<Sampling>(Sampling{services.now(), depth, services.tablet_shards()});
  for (size_t index = 0; index < sampling->shards; ++index) {
    STROM_CO_TRY(co_await services.tablet(
        index, [sampling](TabletShard& tablet) { return sample_shard(tablet, sampling); },
        Services::stopping));
  }
  ServerSample server = std::move(sampling->server);
  std::erase_if(server.tables, [](const auto& entry) { return entry.second.path.table.empty(); });
  co_return server;
}

void sample_indexes(const kv::Indexes& indexes, ReplicaSample& sample) {
  for (const auto& [id, index] : indexes.all()) {
    sample.index_bytes += static_cast<int64_t>(index->size_bytes());
    if (index->is_wanted() && !index->is_complete()) ++sample.incomplete_indexes;
  }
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

void FutureTimestamps::add(const ReplicaSample& replica, model::Timestamp now) {
  constexpr Millis kClockTolerance = std::chrono::minutes(1);
  // A Kafka producer may set a record's time this far ahead.
  constexpr Millis kTopicTolerance = std::chrono::hours(1) + kClockTolerance;
  const Millis tolerance = replica.is_topic ? kTopicTolerance : kClockTolerance;
  if (!replica.leader || replica.last_write <= now + tolerance.count()) return;
  ++buckets;
  const Millis ahead(replica.last_write - now);
  if (ahead <= lead) return;
  lead = ahead;
  table = replica.bucket.table;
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
  // Readers skip truncated rows, and expired ones that are kept for an undo.
  const model::Offset truncated = replica.table().options.topic.start_offset(sample.bucket.bucket);
  const model::Offset first =
      sample.is_topic ? start
                      : std::max(start, std::min(visible_start(replica, truncated), sample.high_watermark));
  if (start == model::Offset(0) || !sample.remote.enabled || replica.tiers().last_remote() != nullptr)
    sample.log_start = first;
  // Like markers, the holes of a mirror take offsets.
  sample.has_transactions = sample.has_transactions || replica.mirror().has_holes(start);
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
    sample.rows = std::max<int64_t>(sample.high_watermark - first - sample.remote.removed_records, 0);
  }
  return sample;
}

async::Task<Result<ServerSample>> sample_server(const Services& services) {
  return sample_shards(services, SampleDepth::kReplicas);
}

async::Task<Result<ServerTotals>> sample_totals(const Services& services) {
  ServerSample sample = STROM_CO_TRY(co_await sample_shards(services, SampleDepth::kTotals));
  co_return std::move(static_cast<ServerTotals&>(sample));
}

}  // namespace strom::server
