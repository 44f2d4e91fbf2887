#include "server/groups/group_apis.h"

#include "async/join.h"
#include "base/display_text.h"
#include "model/group_table.h"
#include "rpc/typed.h"
#include "server/access/guard.h"
#include "server/convert/names.h"
#include "server/core/confirm_write.h"
#include "server/groups/coordinate.h"
#include "server/groups/copy_offsets.h"
#include "server/groups/group_report.h"

namespace strom::server {

using async::Deadline;
using async::Task;
using kafka::GroupSet;
using kafka::GroupTime;
using rpc::ApiKey;

namespace {

constexpr int kMaxCommittedOffsets = 100'000;
// The client retries, and then reaches the next coordinator if this one hangs.
constexpr async::Duration kGroupRequestTimeout = std::chrono::seconds(15);

Error group_has_members(const std::string& group) {
  return make_error(ErrorCode::kInvalidConfig, "group {} has active members; stop its consumers first",
                    printable(group));
}

// Serves a request about one group with `serve`, or passes it on to the group's coordinator.
template <ApiKey kKey, class Request, class Response>
Task<Result<Response>> route_group_request(GroupShard& shard, Request request, Deadline deadline,
                                           Task<Result<Response>> (*serve)(GroupCall, Request)) {
  STROM_CO_TRY(validate_group_id(request.group_id()));
  const GroupLocation location = STROM_CO_TRY(shard.locate(request.group_id()));
  if (request.forwarded() || location.server == shard.services.facts().server) {
    co_return co_await serve({shard.services, location.bucket, GroupConsistency::kConfirmed, deadline},
                             std::move(request));
  }
  request.set_forwarded(true);
  co_return co_await rpc::call<kKey>(shard.channel_to(location.server), std::move(request), deadline);
}

Task<Result<proto::ListGroupsResponse>> list_group_bucket(GroupShard& shard, model::BucketId bucket,
                                                          bool forwarded, Deadline deadline) {
  const GroupLocation location = STROM_CO_TRY(shard.locate(bucket));
  if (!forwarded && location.server != shard.services.facts().server) {
    proto::ListGroupsRequest request;
    request.set_bucket_id(bucket.value);
    co_return co_await rpc::call<ApiKey::kListGroups>(shard.channel_to(location.server), request, deadline);
  }
  auto groups = STROM_CO_TRY(co_await summarize_groups(shard, location.bucket, SIZE_MAX, deadline));
  proto::ListGroupsResponse response;
  for (proto::PbGroup& group : groups) *response.add_groups() = std::move(group);
  co_return response;
}

// Fails rather than leaving out the groups of an unavailable bucket.
Task<Result<proto::ListGroupsResponse>> list_all_groups(GroupShard& shard, proto::ListGroupsRequest request,
                                                        Deadline deadline) {
  if (request.has_bucket_id())
    co_return co_await list_group_bucket(shard, model::BucketId(request.bucket_id()), true, deadline);
  proto::ListGroupsResponse all;
  if (!STROM_CO_TRY(co_await shard.table_exists())) co_return all;
  STROM_CO_TRY(shard.locate(model::BucketId(0)));
  std::vector<Task<Result<proto::ListGroupsResponse>>> buckets;
  for (int32_t id = 0; id < shard.table().value()->info->bucket_count; ++id)
    buckets.push_back(list_group_bucket(shard, model::BucketId(id), false, deadline));
  for (auto& listed : co_await async::when_all(shard.services.loop(), std::move(buckets))) {
    if (!listed.ok()) co_return std::move(listed).error();
    for (proto::PbGroup& group : *listed->mutable_groups()) *all.add_groups() = std::move(group);
  }
  std::sort(all.mutable_groups()->pointer_begin(), all.mutable_groups()->pointer_end(),
            [](const proto::PbGroup* a, const proto::PbGroup* b) { return a->group_id() < b->group_id(); });
  co_return all;
}

Task<Result<proto::DescribeGroupResponse>> describe_own_group(GroupCall call,
                                                              proto::DescribeGroupRequest request) {
  auto describe = [request, server = call.services.facts().server](GroupSet& groups, GroupTime) {
    proto::DescribeGroupResponse response;
    const GroupSet::Entry* entry = groups.find(request.group_id());
    if (entry == nullptr) return response;
    proto::PbGroup& group = *response.mutable_group() = report_offsets(groups, request.group_id(), server);
    if (!request.has_table_id()) report_members(*entry, group);
    erase_entries(*group.mutable_tables(), [&](const proto::PbGroupTable& table) {
      return request.has_table_id() && table.table_id() != request.table_id();
    });
    return response;
  };
  auto response = STROM_CO_TRY(co_await on_groups(call, std::move(describe)));
  if (response.has_group() && !request.has_table_id())
    co_await add_lag(*call.services.tablet().groups, {response.mutable_group(), 1}, call.deadline);
  co_return response;
}

Task<Result<proto::DescribeGroupResponse>> describe_any_group(GroupShard& shard,
                                                              proto::DescribeGroupRequest request,
                                                              Deadline deadline) {
  STROM_CO_TRY(validate_group_id(request.group_id(), !request.has_table_id()));
  if (!STROM_CO_TRY(co_await shard.table_exists())) co_return proto::DescribeGroupResponse();
  co_return co_await route_group_request<ApiKey::kDescribeGroup>(shard, std::move(request), deadline,
                                                                 describe_own_group);
}

Status check_expected_offset(const GroupSet::Entry* entry, const model::TableBucket& bucket,
                             const proto::PbOffsetCommit& commit) {
  int64_t stored = -1;
  if (entry != nullptr && entry->offsets.contains(bucket))
    stored = std::max<int64_t>(-1, entry->offsets.at(bucket).offset.value);
  if (!commit.has_expected_offset() || stored == commit.expected_offset() || stored == commit.offset())
    return {};
  return make_error(ErrorCode::kInvalidUpdateVersion,
                    "the group's offset in bucket {} is {}, expected {}: another reader or a reset has "
                    "changed it; give each reader its own group",
                    bucket, stored, commit.expected_offset());
}

Status commit_without_member(GroupSet& groups, const proto::CommitOffsetsRequest& request, GroupTime now) {
  const GroupSet::Entry* entry = groups.find(request.group_id());
  if (entry != nullptr && entry->size() > 0) return group_has_members(request.group_id());
  std::vector<kafka::OffsetUpdate> updates;
  for (const proto::PbOffsetCommit& commit : request.offsets()) {
    const model::TableBucket bucket = table_bucket(model::TableId(request.table_id()), commit);
    STROM_TRY(check_expected_offset(entry, bucket, commit));
    updates.push_back({bucket, {model::Offset(commit.offset())}});
  }
  if (groups.commit(request.group_id(), {}, std::move(updates), now) == kafka::Code::kNone) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "no memory for the offsets of group {}; delete unused groups or raise "
                    "strom.group.memory-per-bucket",
                    printable(request.group_id()));
}

Task<Result<proto::CommitOffsetsResponse>> commit_own_offsets(GroupCall call,
                                                              proto::CommitOffsetsRequest request) {
  const model::TableId table(request.table_id());
  auto commit = [request = std::move(request)](GroupSet& groups, GroupTime now) {
    return commit_without_member(groups, request, now);
  };
  const Status committed = STROM_CO_TRY(co_await on_groups(call, std::move(commit)));
  if (!committed.ok()) co_return call.services.metadata().with_table_name(committed.error(), table);
  co_return proto::CommitOffsetsResponse();
}

// A partition may have been dropped since it was read, so only the table must exist.
Status check_offset_commit(const MetadataCache& metadata, const proto::CommitOffsetsRequest& request) {
  STROM_TRY(validate_group_id(request.group_id(), false));
  if (request.offsets_size() > kMaxCommittedOffsets) {
    return make_error(ErrorCode::kInvalidConfig, "the commit has {} offsets, the limit is {}; split it",
                      request.offsets_size(), kMaxCommittedOffsets);
  }
  for (const proto::PbOffsetCommit& commit : request.offsets()) {
    if (commit.offset() < 0 || commit.bucket_id() < 0 || commit.partition_id() < 0)
      return make_error(ErrorCode::kInvalidConfig, "the commit has a negative offset, bucket or partition");
  }
  const model::TableId table(request.table_id());
  if (metadata.find(table) != nullptr) return {};
  if (const model::TablePath* dropped = metadata.find_dropped(table))
    return make_error(ErrorCode::kTableNotExist, "table {} was dropped", *dropped);
  return make_error(ErrorCode::kUnknownTableOrBucket, "table ID {} not found", table);
}

Task<Result<proto::CommitOffsetsResponse>> commit_any_offsets(GroupShard& shard,
                                                              proto::CommitOffsetsRequest request,
                                                              Deadline deadline) {
  STROM_CO_TRY(check_offset_commit(shard.services.metadata(), request));
  STROM_CO_TRY(co_await confirm_write(shard.services));
  STROM_CO_TRY(co_await shard.ensure_table(deadline));
  STROM_CO_TRY(co_await shard.admit_group_id(request.group_id(), deadline));
  co_return co_await route_group_request<ApiKey::kCommitOffsets>(shard, std::move(request), deadline,
                                                                 commit_own_offsets);
}

proto::DeleteGroupResponse group_deletion(bool found) {
  proto::DeleteGroupResponse response;
  response.set_found(found);
  return response;
}

Result<proto::DeleteGroupResponse> delete_without_members(GroupSet& groups,
                                                          const proto::DeleteGroupRequest& request) {
  const GroupSet::Entry* entry = groups.find(request.group_id());
  if (entry == nullptr) return group_deletion(false);
  if (entry->size() > 0) return group_has_members(request.group_id());
  if (!request.has_table_id()) return group_deletion(groups.remove(request.group_id()) == kafka::Code::kNone);
  std::set<model::TableBucket> all = groups.pending().buckets(request.group_id());
  for (const auto& [bucket, offset] : entry->offsets) all.insert(bucket);
  std::vector<model::TableBucket> buckets;
  for (const model::TableBucket& bucket : all) {
    if (bucket.table.value == request.table_id()) buckets.push_back(bucket);
  }
  groups.remove_offsets(request.group_id(), buckets);
  proto::DeleteGroupResponse response = group_deletion(true);
  response.set_deleted_offsets(static_cast<int32_t>(buckets.size()));
  return response;
}

Task<Result<proto::DeleteGroupResponse>> delete_own_group(GroupCall call, proto::DeleteGroupRequest request) {
  auto remove = [request](GroupSet& groups, GroupTime) { return delete_without_members(groups, request); };
  auto deleted = STROM_CO_TRY(co_await on_groups(call, std::move(remove)));
  co_return deleted;
}

Task<Result<proto::DeleteGroupResponse>> delete_any_group(GroupShard& shard,
                                                          proto::DeleteGroupRequest request,
                                                          Deadline deadline) {
  STROM_CO_TRY(validate_group_id(request.group_id()));
  if (!STROM_CO_TRY(co_await shard.table_exists())) co_return group_deletion(false);
  co_return co_await route_group_request<ApiKey::kDeleteGroup>(shard, std::move(request), deadline,
                                                               delete_own_group);
}

template <ApiKey kKey, class Request, class Response>
void serve_group_api(rpc::Dispatcher& dispatcher, GroupShard& shard,
                     Task<Result<Response>> (*handle)(GroupShard&, Request, Deadline)) {
  rpc::serve<kKey>(dispatcher, [&shard, handle](const rpc::RequestContext& context, Request request) {
    return handle(shard, std::move(request),
                  context.deadline.earlier(shard.services.loop().now() + kGroupRequestTimeout));
  });
}

}  // namespace

void serve_group_apis(rpc::Dispatcher& dispatcher, GroupShard& shard) {
  serve_group_api<ApiKey::kListGroups>(dispatcher, shard, list_all_groups);
  serve_group_api<ApiKey::kDescribeGroup>(dispatcher, shard, describe_any_group);
  serve_group_api<ApiKey::kCommitOffsets>(dispatcher, shard, commit_any_offsets);
  serve_group_api<ApiKey::kDeleteGroup>(dispatcher, shard, delete_any_group);
  serve_group_api<ApiKey::kCopyOffsets>(dispatcher, shard, copy_group_offsets);
}

}  // namespace strom::server
