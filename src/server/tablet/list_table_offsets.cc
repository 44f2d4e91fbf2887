// STROM_LIST_TABLE_OFFSETS: what LIST_OFFSETS returns as earliest and latest, for buckets of many partitions.
#include "model/source_names.h"
#include "rpc/proto/table_offsets.pb.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/tablet/buckets.h"
#include "server/tablet/routing.h"

namespace strom::server {

using async::Task;

namespace {

constexpr int kMaxListedBuckets = 10'000;

struct RoutedBucket {
  model::TableBucket bucket;
  int32_t bucket_count = 0;
};

struct ReadableRange {
  model::Offset start;
  model::Offset end;
  model::Offset high_watermark;
  model::LeaderEpoch loss_epoch;
  int64_t refills = 0;
  std::optional<int64_t> row_count = std::nullopt;
  model::Offset row_count_offset = {};
  std::optional<model::Offset> source_end = std::nullopt;
  model::SourcePosition unsettled = {};
};

// The high watermark is read last, so that it is not below the start. A new leader reports it only once it
// covers every acknowledged row.
Task<Result<ReadableRange>> readable_range(TabletShard& shard, RoutedBucket asked) {
  const auto replica = STROM_CO_TRY(shard.replicas.find(asked.bucket));
  if (!replica->is_leader())
    co_return Error{ErrorCode::kNotLeaderOrFollower, "this server is not the leader"};
  STROM_CO_TRY(check_routing(shard, *replica, asked.bucket_count));
  const model::Offset start = STROM_CO_TRY(co_await replica->readable_start());
  STROM_CO_TRY(co_await replica->catch_up());
  ReadableRange range{start, replica->readable_end(), replica->high_watermark(), replica->state().loss_epoch,
                      replica->table().refill.count};
  if (const log::SourceState& sources = replica->log().sources();
      replica->table().custom_properties.contains(model::kSourceNameKey)) {
    range.source_end = sources.known_from();
    for (const auto& [source, entry] : sources.entries())
      range.source_end = std::max(*range.source_end, entry.last_offset.next());
    range.unsettled = replica->writer_marks().unsettled(replica->leader_epoch(), sources);
  }
  if (!replica->table().has_primary_key() || replica->table().options.kv_ttl) co_return range;
  if (const auto store = replica->kv(); store.ok() && (*store)->mark().applied <= range.end) {
    range.row_count = (*store)->mark().row_count;
    range.row_count_offset = (*store)->mark().applied;
  }
  co_return range;
}

Task<Result<proto::ListTableOffsetsResponse>> list_table_offsets(Services& services,
                                                                 rpc::RequestContext context,
                                                                 proto::ListTableOffsetsRequest request) {
  if (request.buckets_size() > kMaxListedBuckets) {
    co_return make_error(ErrorCode::kInvalidConfig, "the request names {} buckets, the limit is {}; split it",
                         request.buckets_size(), kMaxListedBuckets);
  }
  std::vector<RoutedBucket> buckets;
  for (const proto::PbRoutedBucket& asked : request.buckets())
    buckets.push_back(
        {table_bucket(model::TableId(request.table_id()), asked), asked.routing_bucket_count()});
  const auto ranges = co_await on_owners(services, context, std::move(buckets), &readable_range);
  proto::ListTableOffsetsResponse response;
  for (int i = 0; i < request.buckets_size(); ++i) {
    const Result<ReadableRange>& range = ranges[static_cast<size_t>(i)];
    if (!range.ok()) continue;
    const proto::PbRoutedBucket& asked = request.buckets(i);
    proto::PbBucketOffsetRange& entry = *response.add_buckets();
    if (asked.has_partition_id()) entry.set_partition_id(asked.partition_id());
    entry.set_bucket_id(asked.bucket_id());
    entry.set_start_offset(range->start.value);
    entry.set_high_watermark(range->end.value);
    entry.set_loss_epoch(range->loss_epoch.value);
    entry.set_refills(range->refills);
    if (range->row_count) {
      entry.set_row_count(*range->row_count);
      entry.set_row_count_offset(range->row_count_offset.value);
    }
    if (range->source_end) {
      entry.set_source_end(range->source_end->value);
      entry.set_unsettled(range->unsettled.value);
    }
    if (range->high_watermark > range->end) entry.set_unstable_end(range->high_watermark.value);
  }
  co_return response;
}

}  // namespace

void serve_list_table_offsets(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kListTableOffsets>(dispatcher, services, list_table_offsets);
}

}  // namespace strom::server
