// DescribeTransactions and ListTransactions: the transactional IDs that this server coordinates.
#include "async/join.h"
#include "base/logging.h"
#include "kafka/transaction/operator_messages.h"
#include "server/kafka/group_calls.h"
#include "server/kafka/requests.h"
#include "server/kafka/transaction_requests.h"
#include "server/transactions/transaction_list.h"

namespace strom::server {

using async::Task;
using kafka::Code;

namespace {

constexpr size_t kMaxListedIdBytes = 64 << 20;

using DescribedTransaction = kafka::DescribeTransactionsResponse::Transaction;

// Leaves out dropped topics, and those that the user may not describe.
std::vector<kafka::NamedPartitions> visible_partitions(const KafkaCall& call,
                                                       const kafka::Participants& participants) {
  std::vector<kafka::NamedPartitions> topics;
  for (const model::TableBucket& bucket : participants.buckets) {
    std::optional<Topic> topic = call.shard.topics.resolve(bucket.table);
    if (!topic || !call.allows(auth::Operation::kDescribe, *topic)) continue;
    if (topics.empty() || topics.back().name != topic->name) topics.push_back({std::move(topic->name)});
    topics.back().partitions.push_back(bucket.bucket.value);
  }
  return topics;
}

Task<DescribedTransaction> describe_transaction(const KafkaCall& call, std::string id) {
  const auto target = transaction_call(call, id, auth::Operation::kDescribe);
  if (!target.ok()) co_return DescribedTransaction{kafka::code_of(target.error()), std::move(id)};
  const auto found = co_await read_transaction(*target, id);
  if (!found.ok()) co_return DescribedTransaction{group_code(found.error()), std::move(id)};
  const std::optional<kafka::TransactionRow>& row = *found;
  if (!row) co_return DescribedTransaction{Code::kTransactionalIdNotFound, std::move(id)};
  co_return DescribedTransaction{.id = std::move(id),
                                 .state = std::string(kafka::to_string(row->state)),
                                 .timeout_ms = static_cast<int32_t>(row->timeout.count()),
                                 .start_ms = row->started.value,
                                 .producer_id = row->producer.id,
                                 .producer_epoch = row->producer.epoch,
                                 .topics = visible_partitions(call, row->participants)};
}

Task<Result<kafka::DescribeTransactionsResponse>> describe_transactions(
    KafkaCall call, kafka::DescribeTransactionsRequest request) {
  const auto describe = [&call](std::string id) { return describe_transaction(call, std::move(id)); };
  kafka::DescribeTransactionsResponse response;
  response.transactions = co_await async::for_each(
      call.services().loop(), distinct_groups(std::move(request.ids)), kGroupsAtOnce, describe);
  co_return response;
}

// Returns nothing if no transaction can match.
std::optional<TransactionFilter> transaction_filter(const kafka::ListTransactionsRequest& request,
                                                    model::Timestamp now, std::vector<std::string>& unknown) {
  TransactionFilter filter;
  filter.producer_ids.insert(request.producer_ids.begin(), request.producer_ids.end());
  if (request.longer_than_ms >= 0) filter.started_before = now - request.longer_than_ms;
  for (const std::string& name : distinct_groups(request.states)) {
    if (const auto state = kafka::parse_transaction_state(name)) {
      filter.states.insert(*state);
    } else if (name != "Dead" && name != "PrepareEpochFence") {  // Only Kafka has these two.
      unknown.push_back(name);
    }
  }
  if (filter.states.empty() && !request.states.empty()) return std::nullopt;
  return filter;
}

Task<Result<kafka::ListTransactionsResponse>> list_transactions(LogGate& refusals, KafkaCall call,
                                                                kafka::ListTransactionsRequest request) {
  using Response = kafka::ListTransactionsResponse;
  const Services& services = call.services();
  // This is the only code after which the Java client asks again.
  if (!services.tablet().has_roles) co_return Response{.error = Code::kCoordinatorLoadInProgress};
  Response response;
  const auto filter = transaction_filter(request, services.now(), response.unknown_states);
  if (!filter) co_return response;
  const std::vector<model::TableBucket> buckets = services.tablet().transactions->table.led_buckets();
  size_t room = kMaxListedIdBytes;
  for (const model::TableBucket& bucket : buckets) {
    const auto deadline = call.context.deadline.earlier(services.loop().now() + kTransactionRequestTimeout);
    auto listed = co_await list_transactional_ids({services, bucket, deadline}, *filter, room);
    if (listed.code() == ErrorCode::kRecordTooLarge) {
      if (refusals.open(services.loop().now().ns))
        log_warn("kafka", "too many transactional IDs to list, filter them by state limit_bytes={}",
                 kMaxListedIdBytes);
      co_return Response{.error = Code::kInvalidRequest};
    }
    if (!listed.ok()) co_return Response{.error = Code::kCoordinatorLoadInProgress};
    for (ListedId& each : *listed) {
      room -= std::min(room, sizeof(ListedId) + each.id.size());
      if (!call.allows(auth::Operation::kDescribe, auth::Resource::transactional_id(each.id))) continue;
      response.transactions.push_back(
          {std::move(each.id), each.producer_id, std::string(kafka::to_string(each.state))});
    }
  }
  co_return response;
}

}  // namespace

void serve_kafka_describe_transactions(KafkaShard& shard) {
  shard.dispatcher.on<kafka::DescribeTransactionsRequest>(describe_transactions);
  shard.dispatcher.on<kafka::ListTransactionsRequest>(
      [refusals = std::make_shared<LogGate>()](KafkaCall call, kafka::ListTransactionsRequest request) {
        return list_transactions(*refusals, std::move(call), std::move(request));
      });
}

}  // namespace strom::server
