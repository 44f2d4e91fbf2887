// GET_TABLE_STATS: the number of rows of buckets. In a log table that is what lies between its start and its
// watermark, less what compaction has removed; the state of a primary-key table counts its own. A topic with
// transactions is not counted, because markers and aborted records have offsets too, and neither is one in
// which a mirror has left holes.
#include "async/join.h"
#include "rpc/proto/scan.pb.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/tablet/lake_offsets.h"
#include "server/tablet/routing.h"

namespace strom::server {

using async::Task;

namespace {

constexpr size_t kLakeLagsAtOnce = 64;

Task<Result<int64_t>> row_count(TabletShard& shard, model::TableBucket bucket) {
  auto replica = STROM_CO_TRY(shard.replicas.find(bucket));
  STROM_CO_TRY(co_await replica->catch_up());
  if (replica->table().has_primary_key()) {
    const auto tablet = STROM_CO_TRY(replica->kv());
    co_return co_await tablet->count_rows();
  }
  if (replica->log().transactions().is_used()) {
    co_return make_error(ErrorCode::kInvalidTable,
                         "the rows of {} are not counted, because it has had Kafka transactions; scan it, or "
                         "use count(*) in `strom sql`",
                         replica->path());
  }
  const model::Offset start = STROM_CO_TRY(co_await replica->readable_start());
  if (replica->mirror().has_holes(start)) {
    co_return make_error(ErrorCode::kInvalidTable,
                         "the rows of {} are not counted, because its mirror has left offsets without "
                         "records; scan it, or use count(*) in `strom sql`",
                         replica->path());
  }
  int64_t removed = 0;
  if (replica->table().is_topic() && replica->tiers().store() != nullptr)
    removed = STROM_CO_TRY(co_await replica->tiers().remote())->manifest.removed_records(start);
  co_return replica->high_watermark() - start - removed;
}

using BucketStats = proto::PbTableStatsRespForBucket;

enum class StatsKind : uint8_t { kRowCount, kLogSizes, kTransactions };

Task<Result<BucketStats>> transaction_stats(std::shared_ptr<replica::Replica> replica) {
  STROM_CO_TRY(co_await replica->catch_up());
  BucketStats stats;
  if (!replica->log().transactions().is_used() && !replica->mirror().has_holes(model::Offset(0)))
    co_return stats;
  stats.set_has_transactions(true);
  // The state of the writers includes markers that are not committed yet, so the log is asked.
  const log::ReadRequest first_open{
      .from = replica->readable_end(), .upper_bound = replica->high_watermark(), .max_bytes = 1};
  if (first_open.from < first_open.upper_bound) {
    const log::ReadResult read = STROM_CO_TRY(co_await replica->tiers().read(first_open));
    const auto header = format::LogBatchHeader::parse(read.records.view());
    if (!header.ok())
      co_return make_error(ErrorCode::kNotLeaderOrFollower, "the log of bucket {} was truncated",
                           replica->bucket());
    stats.set_open_since_ms(header->commit_timestamp.value);
  }
  if (replica->tiers().store() != nullptr &&
      (replica->log().start_offset() > model::Offset(0) || replica->table().options.topic.compacts))
    STROM_CO_TRY(co_await replica->tiers().remote());
  stats.set_compacted_end_offset(replica->tiers().base_end().value);
  co_return stats;
}

Task<Result<BucketStats>> bucket_stats(TabletShard& shard, model::TableBucket bucket, RoutingCount routing,
                                       StatsKind kind) {
  auto replica = STROM_CO_TRY(shard.replicas.find(bucket));
  STROM_CO_TRY(check_routing(shard, *replica, routing));
  if (kind == StatsKind::kTransactions) co_return co_await transaction_stats(replica);
  BucketStats stats;
  if (kind == StatsKind::kRowCount) {
    stats.set_row_count(STROM_CO_TRY(co_await row_count(shard, bucket)));
    co_return stats;
  }
  STROM_CO_TRY(co_await replica->catch_up());
  const auto remote = STROM_CO_TRY(co_await replica->tiers().remote());
  stats.set_local_log_bytes(static_cast<int64_t>(replica->log().size_bytes()));
  stats.set_remote_log_bytes(static_cast<int64_t>(remote->manifest.bytes()));
  co_return stats;
}

Task<Result<BucketStats>> ask(Services& services, model::TableBucket bucket, RoutingCount routing,
                              StatsKind kind) {
  co_return co_await services.tablet(
      services.owner(bucket), [=](TabletShard& shard) { return bucket_stats(shard, bucket, routing, kind); },
      Services::stopping);
}

Task<Result<BucketStats>> lake_stats(Services& services, model::TableBucket bucket) {
  const replica::LakeLag lag = STROM_CO_TRY(co_await lake_lag_of(services, bucket));
  BucketStats stats;
  stats.set_lake_end_offset(lag.lake_end.value);
  stats.set_lake_target_offset(lag.high_watermark.value);
  stats.set_lake_lag_ms(lag.age.count());
  co_return stats;
}

// `target_columns` asks for statistics of columns, which no server has: clients send none.
Task<Result<proto::GetTableStatsResponse>> get_table_stats(Services& services,
                                                           proto::GetTableStatsRequest request) {
  const StatsKind kind = request.transactions() ? StatsKind::kTransactions
                         : request.log_sizes()  ? StatsKind::kLogSizes
                                                : StatsKind::kRowCount;
  std::vector<Task<Result<BucketStats>>> tasks;
  for (const auto& asked : request.buckets_req()) {
    const model::TableBucket bucket = table_bucket(model::TableId(request.table_id()), asked);
    tasks.push_back(request.lake_lag() ? lake_stats(services, bucket)
                                       : ask(services, bucket, routing_count_of(asked), kind));
  }
  // Each bucket that does not know its lake offset loads those of the whole table, which spares the later
  // ones.
  const size_t at_once = request.lake_lag() ? kLakeLagsAtOnce : tasks.size();
  const auto counts = co_await async::for_each(services.loop(), std::move(tasks), at_once,
                                               [](Task<Result<BucketStats>> task) { return task; });
  proto::GetTableStatsResponse response;
  for (int i = 0; i < request.buckets_req_size(); ++i) {
    const auto& asked = request.buckets_req(i);
    const auto& rows = counts[static_cast<size_t>(i)];
    auto* answer = response.add_buckets_resp();
    answer->set_bucket_id(asked.bucket_id());
    if (asked.has_partition_id()) answer->set_partition_id(asked.partition_id());
    if (rows.ok()) {
      answer->MergeFrom(*rows);
    } else {
      answer->set_error_code(static_cast<int32_t>(rows.code()));
      answer->set_error_message(
          services.metadata().with_table_name(rows.error(), model::TableId(request.table_id())).message);
    }
  }
  co_return response;
}

}  // namespace

void serve_get_table_stats(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kGetTableStats>(dispatcher, services, get_table_stats);
}

}  // namespace strom::server
