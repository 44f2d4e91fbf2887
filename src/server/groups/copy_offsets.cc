#include "server/groups/copy_offsets.h"

#include <map>

#include "async/join.h"
#include "base/display_text.h"
#include "model/topic.h"
#include "rpc/typed.h"
#include "server/core/confirm_write.h"
#include "server/groups/coordinate.h"

namespace strom::server {

using async::Task;

namespace {

constexpr int kMaxCopiedGroups = 1000;

Status check_topic_copy(const MetadataCache& metadata, const proto::PbTopicCopy& topic) {
  STROM_TRY(model::validate_topic_name(topic.topic()));
  const MetadataCache::Table* table = metadata.find(model::TableId(topic.table_id()));
  if (table == nullptr)
    return make_error(ErrorCode::kUnknownTableOrBucket, "topic {} is not known yet", topic.topic());
  if (table->info->options.topic.name != topic.topic())
    return make_error(ErrorCode::kInvalidConfig, "table {} is not topic {}", table->info->path,
                      topic.topic());
  int32_t last = -1;
  for (const proto::PbCopiedOffset& offset : topic.offsets()) {
    if (offset.partition() <= last || offset.offset() < 0 ||
        offset.metadata().size() > kafka::kMaxOffsetMetadataBytes) {
      return make_error(ErrorCode::kInvalidConfig,
                        "invalid offset in topic {}: expected ascending partitions, no negative number, and "
                        "at most {} bytes of metadata",
                        topic.topic(), kafka::kMaxOffsetMetadataBytes);
    }
    last = offset.partition();
  }
  return {};
}

Task<Status> admit_group_copy(GroupShard& shard, const proto::PbGroupCopy& group, async::Deadline deadline) {
  STROM_CO_TRY(validate_group_id(group.group_id()));
  for (const proto::PbTopicCopy& topic : group.topics())
    STROM_CO_TRY(check_topic_copy(shard.services.metadata(), topic));
  co_return co_await shard.admit_group_id(group.group_id(), deadline);
}

kafka::OffsetCopy offset_copy_of(const proto::PbTopicCopy& topic, int64_t stamp) {
  const model::TableId table(topic.table_id());
  kafka::OffsetCopy copy{table, topic.topic(), stamp, {}, topic.may_rewind(), topic.may_delete()};
  for (const proto::PbCopiedOffset& offset : topic.offsets()) {
    copy.offsets.push_back({{table, std::nullopt, model::BucketId(offset.partition())},
                            {.offset = model::Offset(offset.offset()), .metadata = offset.metadata()}});
  }
  return copy;
}

void copy_one_group(kafka::GroupSet& groups, const proto::PbGroupCopy& group, int64_t stamp,
                    kafka::GroupTime now, proto::PbGroupCopyResult& result) {
  using kafka::CopyOutcome;
  static_assert(static_cast<int>(CopyOutcome::kNoRoom) == proto::PbTopicCopyResult::NO_ROOM);
  std::map<model::TableId, CopyOutcome> outcomes;
  for (const proto::PbTopicCopy& topic : group.topics())
    outcomes[model::TableId(topic.table_id())] =
        groups.copy(group.group_id(), offset_copy_of(topic, stamp), now);
  const kafka::GroupSet::Entry* entry = groups.find(group.group_id());
  result.set_group_id(group.group_id());
  for (const auto& [table, outcome] : outcomes) {
    proto::PbTopicCopyResult& topic = *result.add_topics();
    topic.set_table_id(table.value);
    topic.set_outcome(static_cast<proto::PbTopicCopyResult::Outcome>(outcome));
    if (entry == nullptr || !entry->marks.contains(table)) continue;
    const kafka::CopyMark& mark = entry->marks.at(table);
    topic.set_stamp(mark.stamp);
    for (const kafka::PartitionOffset& moved : mark.moved_at) {
      proto::PbCopiedOffset& offset = *topic.add_moved_at();
      offset.set_partition(moved.partition.value);
      offset.set_offset(moved.offset.value);
    }
  }
}

Task<Result<proto::CopyOffsetsResponse>> copy_in_bucket(GroupShard& shard, model::BucketId bucket,
                                                        proto::CopyOffsetsRequest request,
                                                        async::Deadline deadline) {
  const GroupLocation location = STROM_CO_TRY(shard.locate(bucket));
  if (!request.forwarded() && location.server != shard.services.facts().server) {
    request.set_forwarded(true);
    co_return co_await rpc::call<rpc::ApiKey::kCopyOffsets>(shard.channel_to(location.server),
                                                            std::move(request), deadline);
  }
  auto copy = [request = std::move(request)](kafka::GroupSet& groups, kafka::GroupTime now) {
    proto::CopyOffsetsResponse response;
    for (const proto::PbGroupCopy& group : request.groups())
      copy_one_group(groups, group, request.stamp(), now, *response.add_groups());
    return response;
  };
  const GroupCall call{shard.services, location.bucket, GroupConsistency::kConfirmed, deadline};
  co_return co_await on_groups(call, std::move(copy));
}

void fail_group_copy(const std::string& group, const Error& error, proto::CopyOffsetsResponse& response) {
  proto::PbGroupCopyResult& result = *response.add_groups();
  result.set_group_id(group);
  result.set_error(excerpt(error.message, 500));
}

}  // namespace

Task<Result<proto::CopyOffsetsResponse>> copy_group_offsets(GroupShard& shard,
                                                            proto::CopyOffsetsRequest request,
                                                            async::Deadline deadline) {
  if (request.groups_size() > kMaxCopiedGroups) {
    co_return make_error(ErrorCode::kInvalidConfig, "the request has {} groups, the limit is {}; split it",
                         request.groups_size(), kMaxCopiedGroups);
  }
  proto::CopyOffsetsResponse response;
  if (request.groups().empty()) co_return response;
  STROM_CO_TRY(co_await confirm_write(shard.services));
  STROM_CO_TRY(co_await shard.ensure_table(deadline));
  std::map<model::BucketId, proto::CopyOffsetsRequest> parts;
  std::map<model::BucketId, std::vector<std::string>> ids;
  for (proto::PbGroupCopy& group : *request.mutable_groups()) {
    const Status admitted = co_await admit_group_copy(shard, group, deadline);
    const Result<GroupLocation> location = admitted.ok() ? shard.locate(group.group_id()) : admitted.error();
    if (!location.ok()) {
      fail_group_copy(group.group_id(), location.error(), response);
      continue;
    }
    ids[location->bucket.bucket].push_back(group.group_id());
    *parts[location->bucket.bucket].add_groups() = std::move(group);
  }
  std::vector<Task<Result<proto::CopyOffsetsResponse>>> copies;
  for (auto& [bucket, part] : parts) {
    part.set_stamp(request.stamp());
    part.set_forwarded(request.forwarded());
    copies.push_back(copy_in_bucket(shard, bucket, std::move(part), deadline));
  }
  auto results = co_await async::when_all(shard.services.loop(), std::move(copies));
  auto result = results.begin();
  for (const auto& [bucket, groups] : ids) {
    if (result->ok()) {
      response.MergeFrom(**result);
    } else {
      for (const std::string& group : groups) fail_group_copy(group, result->error(), response);
    }
    ++result;
  }
  co_return response;
}

}  // namespace strom::server
