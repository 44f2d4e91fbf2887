// PRODUCE_LOG: appends batches to the buckets of one table. Each bucket succeeds or fails on its own.
#include "rpc/messages/produce_log.h"

#include "format/log_batch.h"
#include "rpc/typed.h"
#include "server/core/batch_order.h"
#include "server/core/client_errors.h"
#include "server/core/handlers.h"
#include "server/tablet/buckets.h"
#include "server/tablet/historical.h"
#include "server/tablet/partition_rows.h"
#include "server/tablet/routing.h"
#include "server/tablet/source_positions.h"
#include "server/tablet/writes.h"

namespace strom::server {

using async::Task;
using rpc::ProduceLogRequest;
using rpc::ProduceLogResponse;

namespace {

struct AppendPart {
  model::TableBucket bucket;
  Slice records;
  WriteTerms terms;
  ClientKind client;
  RoutingCount routing;
  std::shared_ptr<const HistoricalTarget> historical;
  std::optional<model::SourceCondition> source;
  BatchRank rank = BatchRank::kUnknown;
  std::shared_ptr<const CheckedWriter> checked = nullptr;
};

BatchOrder::Batch sequenced_batch(const AppendPart& part) {
  const auto batch = format::LogBatchHeader::parse(part.records.view());
  if (!batch.ok() || part.source) return {};
  return {batch->writer, std::hash<model::TableBucket>{}(part.bucket), batch->sequence};
}

Error not_appended(Error error, TabletShard& shard, const AppendPart& part) {
  StaleWrites::Write write{.bucket = part.bucket, .client = part.client};
  if (const auto batch = format::LogBatchHeader::parse(part.records.view()); batch.ok()) {
    write.writer = batch->writer;
    write.sequence = batch->sequence;
  }
  return shard.stale_writes.error_for(write, std::move(error), shard.metadata);
}

Task<Result<replica::AppendAnswer>> append_checked(std::shared_ptr<replica::Replica> replica,
                                                   AppendPart part) {
  STROM_CO_TRY(co_await check_partition_rows(*replica, WriteKind::kAppend, part.records, part.checked));
  co_return co_await replica->append(std::move(part.records), part.terms.acks, part.terms.deadline,
                                     part.source, may_resume(part.rank, replica->leader_epoch()));
}

// Not a coroutine: each append in flight would have one frame more.
Task<Result<replica::AppendAnswer>> append(TabletShard& shard, AppendPart part) {
  auto replica = shard.replicas.find_existing(part.bucket);
  if (!replica.ok()) {
    return async::ready<Result<replica::AppendAnswer>>(not_appended(std::move(replica).error(), shard, part));
  }
  Status accepted = check_append_routing(shard, **replica, part.routing);
  if (accepted.ok()) accepted = check_historical_write(shard, **replica, part.historical.get(), false);
  if (accepted.ok()) accepted = take_room(shard, **replica, part.records.size());
  if (!accepted.ok()) return async::ready<Result<replica::AppendAnswer>>(std::move(accepted).error());
  const bool resumes = may_resume(part.rank, (*replica)->leader_epoch());
  if (part.historical != nullptr)
    return append_historical(*replica, std::move(part.historical), std::move(part.records), part.terms,
                             resumes);
  if (part.checked != nullptr) return append_checked(*replica, std::move(part));
  return (*replica)->append(std::move(part.records), part.terms.acks, part.terms.deadline, part.source,
                            resumes);
}

Task<Result<ProduceLogResponse>> produce_log(Services& services, rpc::RequestContext context,
                                             ProduceLogRequest request) {
  const WriteTerms terms = STROM_CO_TRY(accept_write(services, context, request.acks, request.timeout));
  ProduceLogResponse response;
  std::vector<AppendPart> parts;
  BatchOrder::Request order(*services.facts().batch_order, services.loop());
  const ClientKind client = client_kind(context, request.buckets);
  for (auto& bucket : request.buckets) {
    if (bucket.source) STROM_CO_TRY(authorize_source_write(services, context));
    response.buckets.push_back({.partition = bucket.partition,
                                .bucket = bucket.bucket,
                                .original_partition_name = bucket.original_partition_name});
    parts.push_back({{request.table, bucket.partition, bucket.bucket},
                     bucket.records.flatten(),
                     terms,
                     client,
                     bucket.routing_bucket_count,
                     historical_target(services, context, bucket.original_partition_name),
                     bucket.source});
    if (bucket.partition) parts.back().checked = checked_writer(services, context);
    parts.back().rank = order.add(sequenced_batch(parts.back()));
  }
  auto answers = co_await on_owners(services, context, std::move(parts), append);
  if (must_confirm_write(services)) co_await confirm_writes(services, answers);
  for (size_t i = 0; i < answers.size(); ++i) {
    order.settle(i, answers[i]);
    if (answers[i].ok()) {
      response.buckets[i].base_offset = answers[i]->base_offset;
    } else {
      response.buckets[i].error = error_for_writer(
          services.metadata().with_table_name(std::move(answers[i]).error(), request.table), client);
    }
  }
  co_return response;
}

}  // namespace

void serve_produce_log(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve_as<ProduceLogRequest, ProduceLogResponse>(
      dispatcher, rpc::ApiKey::kProduceLog,
      [&services](rpc::RequestContext context, ProduceLogRequest request) {
        return produce_log(services, std::move(context), std::move(request));
      });
}

}  // namespace strom::server
