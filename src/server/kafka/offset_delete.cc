// OffsetDelete: removes a group's offsets in topics that none of its members subscribes to. It also needs
// READ on each topic.
#include "kafka/group/consumer_protocol.h"
#include "kafka/group/offset_messages.h"
#include "server/kafka/group_calls.h"
#include "server/kafka/requests.h"

namespace strom::server {

using async::Task;
using kafka::Code;

namespace {

using DeletedOffsets = std::map<std::string, std::vector<model::TableBucket>>;  // by topic

// Returns the topics whose offsets were kept because they are in use.
Result<kafka::TopicNames> delete_unused_offsets(kafka::GroupSet& groups, const std::string& id,
                                                const DeletedOffsets& deleted) {
  const kafka::GroupSet::Entry* entry = groups.find(id);
  if (entry == nullptr) return kafka::error(Code::kGroupIdNotFound, "group not found");
  std::optional<kafka::TopicNames> in_use = kafka::subscribed_topics(entry->group.membership());
  if (entry->consumers) in_use = entry->consumers->subscribed_topics();
  if (!in_use) return kafka::error(Code::kNonEmptyGroup, "the group's members may use any offset");
  for (const auto& [topic, buckets] : deleted) {
    if (!in_use->contains(topic)) groups.remove_offsets(id, buckets);
  }
  return *std::move(in_use);
}

Task<Result<kafka::OffsetDeleteResponse>> handle_offset_delete(KafkaCall call,
                                                               kafka::OffsetDeleteRequest request) {
  const auto target = group_call(call, request.group, GroupConsistency::kConfirmed);
  if (!target.ok()) co_return kafka::OffsetDeleteResponse{.error = group_code(target.error())};
  kafka::OffsetDeleteResponse response;
  DeletedOffsets deleted;
  for (const auto& asked : request.topics) {
    const Result<Topic> topic = call.topic(asked.name, auth::Operation::kRead);
    response.topics.push_back({asked.name});
    for (const int32_t index : asked.partitions) {
      const Result<model::TableBucket> bucket = topic.ok() ? topic->partition(index) : topic.error();
      response.topics.back().partitions.push_back({index, kafka::code_of(bucket.code())});
      if (bucket.ok()) deleted[asked.name].push_back(*bucket);
    }
  }
  auto remove = [id = request.group, deleted = std::move(deleted)](kafka::GroupSet& groups,
                                                                   kafka::GroupTime) {
    return delete_unused_offsets(groups, id, deleted);
  };
  const auto outcome = co_await on_groups(*target, std::move(remove));
  const Result<kafka::TopicNames> in_use = outcome.ok() ? *outcome : outcome.error();
  call.audit({{"group", request.group}}, in_use.ok() ? Status() : in_use.error());
  if (!in_use.ok()) co_return kafka::OffsetDeleteResponse{.error = group_code(in_use.error())};
  for (kafka::TopicOutcome& topic : response.topics) {
    for (auto& partition : topic.partitions) {
      if (partition.error == Code::kNone && in_use->contains(topic.name))
        partition.error = Code::kGroupSubscribedToTopic;
    }
  }
  co_return response;
}

}  // namespace

void serve_kafka_offset_delete(KafkaShard& shard) {
  shard.dispatcher.on<kafka::OffsetDeleteRequest>(handle_offset_delete);
}

}  // namespace strom::server
