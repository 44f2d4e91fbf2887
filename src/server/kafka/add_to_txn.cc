// AddPartitionsToTxn and AddOffsetsToTxn: a producer of protocol version 1 lists its participants.
#include "kafka/group/group_values.h"
#include "kafka/transaction/producer_messages.h"
#include "server/kafka/requests.h"
#include "server/kafka/transaction_requests.h"

namespace strom::server {

using async::Task;
using kafka::Code;

namespace {

template <class Request>
Task<Code> add_participants(const KafkaCall& call, const Request& request, kafka::Participants participants) {
  const auto target = transaction_call(call, request.transactional_id, auth::Operation::kWrite);
  if (!target.ok()) co_return kafka::code_of(target.error());
  kafka::TransactionJoin join{
      request.transactional_id, {request.producer_id, request.producer_epoch}, std::move(participants), true};
  const auto reply = co_await join_own_transaction(*target, std::move(join));
  co_return transaction_code(call, reply, 2);
}

Result<model::TableBucket> added_bucket(const Result<Topic>& topic, int32_t partition) {
  if (!topic.ok()) return topic.error();
  if (topic->is_table()) return kafka::error(Code::kInvalidTopic, "Kafka clients can only read a table");
  return topic->partition(partition);
}

// Adds all partitions or none.
Task<Result<kafka::AddPartitionsToTxnResponse>> add_partitions_to_txn(
    KafkaCall call, kafka::AddPartitionsToTxnRequest request) {
  const Status allowed = call.authorize_transactional_id(request.transactional_id);
  kafka::AddPartitionsToTxnResponse response;
  kafka::Participants participants;
  Code code = Code::kNone;
  for (const kafka::NamedPartitions& named : request.topics) {
    const Result<Topic> topic =
        allowed.ok() ? call.topic(named.name, auth::Operation::kWrite) : allowed.error();
    auto& partitions = response.topics.emplace_back(kafka::NamedPartitionErrors{named.name}).partitions;
    for (const int32_t index : named.partitions) {
      const Result<model::TableBucket> bucket = added_bucket(topic, index);
      partitions.push_back({index, kafka::code_of(bucket.code())});
      if (bucket.ok()) participants.buckets.insert(*bucket);
      if (!bucket.ok()) code = Code::kOperationNotAttempted;
    }
  }
  if (code == Code::kNone && allowed.ok())
    code = co_await add_participants(call, request, std::move(participants));
  for (kafka::NamedPartitionErrors& topic : response.topics) {
    for (auto& partition : topic.partitions) {
      if (partition.error == Code::kNone) partition.error = code;
    }
  }
  co_return response;
}

Task<Result<kafka::AddOffsetsToTxnResponse>> add_offsets_to_txn(KafkaCall call,
                                                                kafka::AddOffsetsToTxnRequest request) {
  using Response = kafka::AddOffsetsToTxnResponse;
  Status allowed = call.authorize_transactional_id(request.transactional_id);
  if (allowed.ok()) allowed = call.authorize_group(request.group, auth::Operation::kRead);
  if (!allowed.ok()) co_return Response{.error = kafka::code_of(allowed.error())};
  if (!kafka::is_valid_group_id(request.group)) co_return Response{.error = Code::kInvalidGroupId};
  kafka::Participants participants;
  participants.groups.insert(request.group);
  const Code code = co_await add_participants(call, request, std::move(participants));
  co_return Response{.error = code};
}

}  // namespace

void serve_kafka_add_to_txn(KafkaShard& shard) {
  shard.dispatcher.on<kafka::AddPartitionsToTxnRequest>(add_partitions_to_txn);
  shard.dispatcher.on<kafka::AddOffsetsToTxnRequest>(add_offsets_to_txn);
}

}  // namespace strom::server
