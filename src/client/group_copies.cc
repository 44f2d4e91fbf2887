#include "client/group_copies.h"

#include <algorithm>

#include "client/call.h"
#include "rpc/proto/copy_offsets.pb.h"

namespace strom::client {

namespace {

void add_group_copy(const GroupCopy& group, proto::CopyOffsetsRequest& request) {
  proto::PbGroupCopy& message = *request.add_groups();
  message.set_group_id(group.group);
  for (const TopicCopy& topic : group.topics) {
    proto::PbTopicCopy& entry = *message.add_topics();
    entry.set_table_id(topic.table.value);
    entry.set_topic(topic.topic);
    entry.set_may_rewind(topic.may_rewind);
    entry.set_may_delete(topic.may_delete);
    for (const auto& [partition, copied] : topic.offsets) {
      proto::PbCopiedOffset& offset = *entry.add_offsets();
      offset.set_partition(partition);
      offset.set_offset(copied.offset);
      if (!copied.metadata.empty()) offset.set_metadata(copied.metadata);
    }
  }
}

GroupCopyResult group_copy_result(const GroupCopy& group, const proto::PbGroupCopyResult* message) {
  static_assert(static_cast<int>(TopicCopyResult::Outcome::kNoRoom) == proto::PbTopicCopyResult::NO_ROOM);
  if (message == nullptr) return make_error(ErrorCode::kUnknownServerError, "the response lacks the group");
  if (message->has_error()) return Error{ErrorCode::kUnknownServerError, message->error()};
  std::map<model::TableId, TopicCopyResult> topics;
  for (const proto::PbTopicCopyResult& entry : message->topics()) {
    TopicCopyResult& topic = topics[model::TableId(entry.table_id())];
    topic.outcome = static_cast<TopicCopyResult::Outcome>(entry.outcome());
    topic.stamp = entry.stamp();
    for (const proto::PbCopiedOffset& offset : entry.moved_at())
      topic.moved_at[offset.partition()] = offset.offset();
  }
  if (std::ranges::all_of(group.topics, [&](const TopicCopy& topic) { return topics.contains(topic.table); }))
    return topics;
  return make_error(ErrorCode::kUnknownServerError, "the response lacks a topic of the group");
}

}  // namespace

async::Task<std::vector<GroupCopyResult>> copy_offsets(Connection& connection, std::vector<GroupCopy> groups,
                                                       int64_t stamp, async::Deadline deadline) {
  proto::CopyOffsetsRequest request;
  request.set_stamp(stamp);
  for (const GroupCopy& group : groups) {
    if (!group.topics.empty()) add_group_copy(group, request);
  }
  Result<proto::CopyOffsetsResponse> response = proto::CopyOffsetsResponse();
  if (!request.groups().empty())
    response = co_await ask_any<rpc::ApiKey::kCopyOffsets>(connection, std::move(request), deadline);
  std::map<std::string_view, const proto::PbGroupCopyResult*> by_id;
  if (response.ok()) {
    for (const proto::PbGroupCopyResult& group : response->groups()) by_id[group.group_id()] = &group;
  }
  std::vector<GroupCopyResult> results;
  results.reserve(groups.size());
  for (const GroupCopy& group : groups) {
    if (group.topics.empty()) {
      results.emplace_back(std::map<model::TableId, TopicCopyResult>());
    } else if (response.ok()) {
      results.push_back(group_copy_result(group, by_id[group.group]));
    } else {
      results.emplace_back(response.error());
    }
  }
  co_return results;
}

}  // namespace strom::client
