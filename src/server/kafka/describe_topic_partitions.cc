// DescribeTopicPartitions: topics in the order of their names, with a limited number of partitions in all.
#include "kafka/messages/describe_topic_partitions.h"

#include <set>

#include "server/kafka/kafka_shard.h"
#include "server/kafka/partition_metadata.h"
#include "server/kafka/requests.h"

namespace strom::server {

using kafka::DescribeTopicPartitionsRequest;
using kafka::DescribeTopicPartitionsResponse;

namespace {

constexpr int32_t kMaxDescribedPartitions = 2000;

async::Task<Result<DescribeTopicPartitionsResponse>> handle_describe_topic_partitions(
    KafkaCall call, DescribeTopicPartitionsRequest request) {
  STROM_CO_TRY(co_await check_metadata_is_current(call));
  std::set<std::string> names;
  for (DescribeTopicPartitionsRequest::Topic& topic : request.topics) names.insert(std::move(topic.name));
  const kafka::PartitionCursor cursor = request.cursor.value_or(kafka::PartitionCursor());
  DescribeTopicPartitionsResponse response;
  if (request.cursor && (cursor.partition < 0 || (!names.empty() && !names.contains(cursor.topic)))) {
    for (const std::string& name : names)
      response.topics.push_back({.error = kafka::Code::kInvalidRequest, .name = name});
    co_return response;
  }
  if (names.empty()) {
    for (Topic& topic : call.topics(call.rule.operation)) names.insert(std::move(topic.name));
  }
  int32_t room = std::clamp(request.partition_limit, 1, kMaxDescribedPartitions);
  for (auto name = names.lower_bound(cursor.topic); name != names.end() && !response.next_cursor; ++name) {
    if (room == 0) {
      response.next_cursor = kafka::PartitionCursor{*name, 0};
      break;
    }
    const Result<Topic> topic = call.topic(*name);
    if (!topic.ok()) {
      response.topics.push_back({.error = kafka::code_of(topic.error()), .name = *name});
      continue;
    }
    DescribeTopicPartitionsResponse::Topic described{
        .name = *name, .id = topic->id, .operations = call.authorized_operations(*topic)};
    int32_t index = *name == cursor.topic ? cursor.partition : 0;
    for (; index < topic->table->bucket_count && room > 0; ++index, --room)
      described.partitions.push_back({describe_partition(call, *topic, index)});
    if (index < topic->table->bucket_count) response.next_cursor = kafka::PartitionCursor{*name, index};
    response.topics.push_back(std::move(described));
  }
  co_return response;
}

}  // namespace

void serve_kafka_describe_topic_partitions(KafkaShard& shard) {
  shard.dispatcher.on<DescribeTopicPartitionsRequest>(handle_describe_topic_partitions);
}

}  // namespace strom::server
