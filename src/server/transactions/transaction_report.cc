#include "server/transactions/transaction_report.h"

#include <algorithm>

#include "async/join.h"
#include "base/display_text.h"
#include "kafka/error.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/transactions/transaction_calls.h"

namespace strom::server {

using async::Deadline;
using async::Task;
using proto::ListTransactionsResponse;

namespace {

// The client retries, and then reaches the next coordinator if this one hangs.
constexpr async::Duration kTransactionAdminTimeout = std::chrono::seconds(15);
constexpr async::Duration kTransactionSampleTimeout = std::chrono::milliseconds(250);

Status check_reported_id(std::string_view id) {
  if (kafka::is_valid_transactional_id(id)) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "invalid transactional ID '{}': expected 1 to {} bytes of UTF-8", excerpt(id),
                    kafka::kMaxTransactionalIdBytes);
}

// Kafka's codes mean nothing to a Fluss client, and those that arrive here are all temporary.
Error without_kafka_code(Error error) {
  if (error.code >= kafka::embed(kafka::Code::kUnknownServerError))
    error.code = ErrorCode::kLeaderNotAvailable;
  return error;
}

// Dropped topics are left out.
void report_transaction(const Services& services, const kafka::TransactionRow& row,
                        proto::PbOpenTransaction& message) {
  message.set_transactional_id(row.id);
  message.set_state(std::string(kafka::to_string(row.state)));
  message.set_coordinator_id(services.facts().server.value);
  message.set_producer_id(row.marker.id);
  message.set_producer_epoch(row.marker.epoch);
  message.set_start_ms(row.started.value);
  message.set_age_ms(std::max<int64_t>(services.now() - row.started, 0));
  message.set_timeout_ms(row.timeout.count());
  for (const std::string& group : row.participants.groups) message.add_groups(group);
  std::optional<model::TableId> last;
  for (const model::TableBucket& bucket : row.participants.buckets) {
    const MetadataCache::Table* table = services.metadata().find(bucket.table);
    if (table == nullptr) continue;
    if (std::exchange(last, bucket.table) != bucket.table) {
      proto::PbTransactionTable& added = *message.add_tables();
      write(table->info->path, *added.mutable_path());
      added.set_topic(table->info->options.topic.name);
    }
    message.mutable_tables(message.tables_size() - 1)->add_partitions(bucket.bucket.value);
  }
}

Task<Result<ListTransactionsResponse>> report_own_transactions(TransactionCall call,
                                                               Consistency consistency) {
  const auto rows = co_await unfinished_transactions(call, consistency);
  if (!rows.ok()) co_return without_kafka_code(rows.error());
  ListTransactionsResponse response;
  for (const kafka::TransactionRow& row : *rows)
    report_transaction(call.services, row, *response.add_transactions());
  co_return response;
}

Task<Result<ListTransactionsResponse>> report_transaction_bucket(TransactionShard& shard,
                                                                 model::BucketId bucket, bool forwarded,
                                                                 Deadline deadline) {
  const CoordinatorLocation location = STROM_CO_TRY(shard.table.locate(bucket));
  if (forwarded || location.server == shard.services.facts().server) {
    co_return co_await report_own_transactions({shard.services, location.bucket, deadline},
                                               Consistency::kConfirmed);
  }
  proto::ListTransactionsRequest request;
  request.set_bucket_id(bucket.value);
  co_return co_await rpc::call<rpc::ApiKey::kListTransactions>(shard.channel_to(location.server),
                                                               std::move(request), deadline);
}

void sort_oldest_first(ListTransactionsResponse& response) {
  auto& all = *response.mutable_transactions();
  std::sort(all.pointer_begin(), all.pointer_end(),
            [](const proto::PbOpenTransaction* a, const proto::PbOpenTransaction* b) {
              if (a->start_ms() != b->start_ms()) return a->start_ms() < b->start_ms();
              return a->transactional_id() < b->transactional_id();
            });
}

// Fails rather than leaving out the transactions of an unavailable bucket.
Task<Result<ListTransactionsResponse>> report_transactions(TransactionShard& shard,
                                                           proto::ListTransactionsRequest request,
                                                           Deadline deadline) {
  if (request.has_bucket_id())
    co_return co_await report_transaction_bucket(shard, model::BucketId(request.bucket_id()), true, deadline);
  const bool one = request.has_transactional_id();
  if (one) STROM_CO_TRY(check_reported_id(request.transactional_id()));
  ListTransactionsResponse all;
  if (!STROM_CO_TRY(co_await shard.table.exists())) co_return all;
  std::vector<Task<Result<ListTransactionsResponse>>> buckets;
  if (one) {
    const CoordinatorLocation location = STROM_CO_TRY(shard.locate(request.transactional_id()));
    buckets.push_back(report_transaction_bucket(shard, location.bucket.bucket, false, deadline));
  } else {
    const MetadataCache::Table* table = STROM_CO_TRY(shard.table.get());
    for (int32_t id = 0; id < table->info->bucket_count; ++id)
      buckets.push_back(report_transaction_bucket(shard, model::BucketId(id), false, deadline));
  }
  for (auto& listed : co_await async::when_all(shard.services.loop(), std::move(buckets))) {
    if (!listed.ok()) co_return std::move(listed).error();
    for (proto::PbOpenTransaction& open : *listed->mutable_transactions()) {
      if (!one || open.transactional_id() == request.transactional_id())
        *all.add_transactions() = std::move(open);
    }
  }
  sort_oldest_first(all);
  co_return all;
}

Task<Result<proto::AbortTransactionResponse>> abort_for_operator(TransactionShard& shard,
                                                                 proto::AbortTransactionRequest request,
                                                                 Deadline deadline) {
  STROM_CO_TRY(check_reported_id(request.transactional_id()));
  proto::AbortTransactionResponse response;
  response.set_outcome("none");
  if (!STROM_CO_TRY(co_await shard.table.exists())) co_return response;
  const CoordinatorLocation location = STROM_CO_TRY(shard.locate(request.transactional_id()));
  if (!request.forwarded() && location.server != shard.services.facts().server) {
    request.set_forwarded(true);
    co_return co_await rpc::call<rpc::ApiKey::kAbortTransaction>(shard.channel_to(location.server),
                                                                 std::move(request), deadline);
  }
  std::optional<model::Timestamp> started;
  if (request.has_start_ms()) started = model::Timestamp(request.start_ms());
  const auto outcome = co_await abort_transaction({shard.services, location.bucket, deadline},
                                                  request.transactional_id(), started);
  if (!outcome.ok()) co_return without_kafka_code(outcome.error());
  if (*outcome == kafka::AbortOutcome::kAborted) response.set_outcome("aborted");
  if (*outcome == kafka::AbortOutcome::kCommitting) response.set_outcome("committed");
  co_return response;
}

template <rpc::ApiKey kKey, class Request, class Response>
void serve_for_operator(rpc::Dispatcher& dispatcher, TransactionShard& shard,
                        Task<Result<Response>> (*handle)(TransactionShard&, Request, Deadline)) {
  rpc::serve<kKey>(dispatcher, [&shard, handle](const rpc::RequestContext& context, Request request) {
    return handle(shard, std::move(request),
                  context.deadline.earlier(shard.services.loop().now() + kTransactionAdminTimeout));
  });
}

}  // namespace

void serve_transaction_admin(rpc::Dispatcher& dispatcher, TransactionShard& shard) {
  serve_for_operator<rpc::ApiKey::kListTransactions>(dispatcher, shard, report_transactions);
  serve_for_operator<rpc::ApiKey::kAbortTransaction>(dispatcher, shard, abort_for_operator);
}

Task<ListTransactionsResponse> sample_transactions(TransactionShard& shard) {
  const Deadline deadline = shard.scope.deadline_after(kTransactionSampleTimeout);
  std::vector<Task<Result<ListTransactionsResponse>>> buckets;
  for (const model::TableBucket& bucket : shard.table.led_buckets())
    buckets.push_back(report_own_transactions({shard.services, bucket, deadline}, Consistency::kImmediate));
  ListTransactionsResponse all;
  if (buckets.empty()) co_return all;
  for (const auto& listed : co_await async::when_all(shard.services.loop(), std::move(buckets))) {
    if (listed.ok()) all.mutable_transactions()->MergeFrom(listed->transactions());
  }
  sort_oldest_first(all);
  co_return all;
}

Task<void> export_transaction_gauges(TransactionShard& shard, MetricScope metrics) {
  const Gauge count = metrics.gauge("openTransactionCount",
                                    "Number of open Kafka transactions that this server coordinates.");
  const Gauge age = metrics.gauge("oldestTransactionAgeMs",
                                  "Age of the oldest open Kafka transaction that this server coordinates, in "
                                  "milliseconds; 0 without one.");
  const std::chrono::seconds interval(MetricRegistry::kSampleIntervalSeconds);
  while (co_await async::sleep_for(shard.scope.loop(), interval, &shard.scope.stop_source()) ==
         async::WaitResult::kTimeout) {
    const ListTransactionsResponse open = co_await sample_transactions(shard);
    count.set(open.transactions_size());
    age.set(open.transactions().empty() ? 0 : static_cast<double>(open.transactions(0).age_ms()));
  }
}

}  // namespace strom::server
