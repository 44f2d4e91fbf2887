// OffsetCommit: stores a group's offsets on all in-sync replicas. It also needs READ on each topic.
#include "kafka/group/offset_messages.h"
#include "server/kafka/group_calls.h"
#include "server/kafka/requests.h"

namespace strom::server {

using async::Task;
using kafka::Code;

namespace {

Result<kafka::OffsetUpdate> offset_update_of(const Result<Topic>& topic,
                                             kafka::OffsetCommitRequest::Partition partition) {
  if (!topic.ok()) return topic.error();
  const model::TableBucket bucket = STROM_TRY(topic->partition(partition.index));
  std::string metadata = std::move(partition.metadata).value_or("");
  if (metadata.size() > kafka::kMaxOffsetMetadataBytes)
    return kafka::error(Code::kOffsetMetadataTooLarge, "the offset's metadata is too large");
  return kafka::OffsetUpdate{
      bucket,
      {model::Offset(partition.offset), model::LeaderEpoch(partition.leader_epoch), std::move(metadata)}};
}

Task<Result<kafka::OffsetCommitResponse>> handle_offset_commit(KafkaCall call,
                                                               kafka::OffsetCommitRequest request) {
  const auto target = group_call(call, request.group, GroupConsistency::kConfirmed);
  kafka::OffsetCommitResponse response;
  std::vector<kafka::OffsetUpdate> updates;
  for (auto& asked : request.topics) {
    const Result<Topic> topic = target.ok() ? call.topic(asked.name, auth::Operation::kRead) : target.error();
    auto& partitions = response.topics.emplace_back(kafka::TopicOutcome{asked.name}).partitions;
    for (auto& partition : asked.partitions) {
      auto& outcome = partitions.emplace_back(kafka::TopicOutcome::Partition{partition.index});
      auto update = offset_update_of(topic, std::move(partition));
      outcome.error = kafka::code_of(update.code());
      if (update.ok()) updates.push_back(*std::move(update));
    }
  }
  if (updates.empty()) co_return response;
  const kafka::MemberClaim claim{request.member, request.instance, kafka::Generation(request.generation)};
  auto commit = [group = request.group, claim, updates = std::move(updates)](kafka::GroupSet& groups,
                                                                             kafka::GroupTime now) mutable {
    return groups.commit(group, claim, std::move(updates), now);
  };
  Result<Code> committed = Code::kCoordinatorNotAvailable;
  if (target->services.facts().write_gate->admit().ok())
    committed = co_await on_groups(*target, std::move(commit));
  for (kafka::TopicOutcome& topic : response.topics) {
    for (auto& partition : topic.partitions) {
      if (partition.error == Code::kNone) partition.error = group_code(committed);
    }
  }
  co_return response;
}

}  // namespace

void serve_kafka_offset_commit(KafkaShard& shard) {
  shard.dispatcher.on<kafka::OffsetCommitRequest>(handle_offset_commit);
}

}  // namespace strom::server
