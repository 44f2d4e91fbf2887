// CreatePartitions raises the bucket count of each topic's table.
#include "kafka/messages/create_partitions.h"

#include "rpc/proto/table.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/mirrored_topics.h"
#include "server/kafka/requests.h"
#include "server/kafka/topic_admin.h"

namespace strom::server {

using async::Task;
using kafka::CreatePartitionsRequest;

namespace {

Result<Topic> topic_to_grow(const KafkaCall& call, const CreatePartitionsRequest::Topic& wanted,
                            const KafkaDefaults& defaults) {
  Topic topic = STROM_TRY(topic_to_change(call, wanted.name));
  STROM_TRY(check_topic_not_mirrored(*topic.table));
  if (wanted.count <= topic.table->bucket_count) {
    return kafka::error(kafka::Code::kInvalidPartitions,
                        "topic {} has {} partitions; expected a higher count, found {}", topic.name,
                        topic.table->bucket_count, wanted.count);
  }
  if (wanted.count > defaults.max_partitions) {
    return kafka::error(kafka::Code::kInvalidPartitions,
                        "the partition count {} exceeds the limit of {} (max.bucket.num)", wanted.count,
                        defaults.max_partitions);
  }
  return topic;
}

Result<ReplicaLists> assigned_partitions(const KafkaCall& call, const Topic& topic,
                                         const CreatePartitionsRequest::Topic& wanted, bool validate_only) {
  ReplicaLists lists;
  if (!wanted.assignments || wanted.assignments->empty()) return lists;
  for (const CreatePartitionsRequest::Assignment& assignment : *wanted.assignments)
    lists.push_back(assignment.brokers);
  if (const int32_t added = wanted.count - topic.table->bucket_count; std::ssize(lists) != added) {
    return kafka::error(kafka::Code::kInvalidReplicaAssignment,
                        "the request has {} assignments; expected one for each of the {} new partitions",
                        lists.size(), added);
  }
  // As in CreateTopics, a diskless topic takes the first broker of each.
  for (std::vector<int32_t>& brokers : lists) {
    if (topic.table->options.storage == model::TableStorage::kObject && !brokers.empty()) brokers.resize(1);
  }
  const auto factor = static_cast<size_t>(topic.table->options.replication_factor.value_or(1));
  STROM_TRY(check_replica_lists(call, lists, factor, validate_only));
  return lists;
}

Task<Status> grow_topic(const KafkaCall& call, const CreatePartitionsRequest::Topic& wanted,
                        bool validate_only, const KafkaDefaults& defaults) {
  const Topic topic = STROM_CO_TRY(topic_to_grow(call, wanted, defaults));
  const ReplicaLists assignment = STROM_CO_TRY(assigned_partitions(call, topic, wanted, validate_only));
  if (validate_only) co_return Status();
  const int32_t count = wanted.count;
  proto::AlterTableRequest request;
  write(topic.table->path, *request.mutable_table_path());
  request.set_ignore_if_not_exists(false);
  request.mutable_modify_bucket_count()->set_new_bucket_count(count);
  for (const std::vector<int32_t>& servers : assignment)
    request.mutable_modify_bucket_count()->add_assignment()->mutable_server_id()->Add(servers.begin(),
                                                                                      servers.end());
  const auto altered = co_await rpc::call<rpc::ApiKey::kAlterTable>(
      call.shard.coordinator(), std::move(request), call.context.deadline);
  Status outcome = altered.ok() ? Status() : Status(altered.error());
  call.audit({{"topic", topic.name}, {"partitions", fmt::to_string(count)}}, outcome);
  // Another request has added more partitions meanwhile.
  if (outcome.code() == ErrorCode::kInvalidAlterTable)
    co_return Error{kafka::embed(kafka::Code::kInvalidPartitions), outcome.error().message};
  if (!outcome.ok() && !assignment.empty()) co_return as_assignment_error(outcome.error());
  co_return outcome;
}

Task<Result<kafka::CreatePartitionsResponse>> handle_create_partitions(KafkaCall call,
                                                                       CreatePartitionsRequest request) {
  const KafkaDefaults defaults = STROM_CO_TRY(co_await begin_admin_request(call, request.topics.size()));
  kafka::CreatePartitionsResponse response;
  for (const CreatePartitionsRequest::Topic& wanted : request.topics) {
    const Status outcome = co_await grow_topic(call, wanted, request.validate_only, defaults);
    response.topics.push_back({.name = wanted.name});
    set_admin_outcome(response.topics.back(), outcome);
  }
  co_return response;
}

}  // namespace

void serve_kafka_create_partitions(KafkaShard& shard) {
  shard.dispatcher.on<CreatePartitionsRequest>(handle_create_partitions);
}

}  // namespace strom::server
