#include "client/groups.h"

#include "client/call.h"
#include "client/table_leaders.h"
#include "rpc/bucket_messages.h"
#include "rpc/proto/groups.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using rpc::ApiKey;

namespace {

// Member IDs by topic and partition.
using PartitionOwners = std::map<std::pair<std::string, int32_t>, std::string>;

GroupTable group_table_of(const proto::PbGroupTable& message, const PartitionOwners& owners) {
  GroupTable table{{message.path().database_name(), message.path().table_name()}, message.topic()};
  if (message.has_lag()) table.lag = message.lag();
  if (message.has_out_of_range()) table.out_of_range = message.out_of_range();
  if (message.has_moved()) table.moved = message.moved();
  for (const proto::PbGroupOffset& entry : message.offsets()) {
    GroupOffset offset{.bucket = bucket_named_by(model::TableId(message.table_id()), entry),
                       .offset = model::Offset(entry.offset()),
                       .committed = model::Timestamp(entry.commit_time_ms())};
    if (entry.has_partition_name()) offset.partition = entry.partition_name();
    if (entry.has_log_start()) offset.log_start = model::Offset(entry.log_start());
    if (entry.has_log_end()) offset.log_end = model::Offset(entry.log_end());
    if (entry.has_lag()) offset.lag = entry.lag();
    if (const auto owner = owners.find({table.topic, entry.bucket_id()}); owner != owners.end())
      offset.member = owner->second;
    table.offsets.push_back(std::move(offset));
  }
  return table;
}

GroupInfo group_info_of(const proto::PbGroup& message) {
  GroupInfo group{.id = message.group_id(),
                  .state = message.state(),
                  .protocol_type = message.protocol_type(),
                  .coordinator = model::ServerId(message.coordinator_id()),
                  .member_count = message.member_count(),
                  .protocol = message.protocol(),
                  .generation = message.generation(),
                  .group_protocol = message.group_protocol(),
                  .open_transactions = message.open_transactions()};
  if (message.has_last_commit_ms()) group.last_commit = model::Timestamp(message.last_commit_ms());
  PartitionOwners owners;
  for (const proto::PbGroupMember& entry : message.members()) {
    GroupMemberInfo member{
        .id = entry.member_id(), .client_id = entry.client_id(), .host = entry.client_host()};
    if (entry.has_instance_id()) member.instance_id = entry.instance_id();
    for (const proto::PbAssignedTopic& topic : entry.assignment()) {
      member.assignment[topic.topic()].assign(topic.partitions().begin(), topic.partitions().end());
      for (const int32_t partition : topic.partitions()) owners[{topic.topic(), partition}] = member.id;
    }
    group.members.push_back(std::move(member));
  }
  for (const proto::PbGroupTable& table : message.tables())
    group.tables.push_back(group_table_of(table, owners));
  return group;
}

}  // namespace

std::optional<int64_t> GroupInfo::lag() const {
  int64_t total = 0;
  for (const GroupTable& table : tables) {
    if (!table.lag) return std::nullopt;
    total += *table.lag;
  }
  return total;
}

Task<Result<std::vector<GroupInfo>>> list_groups(Connection& connection, Deadline deadline) {
  const auto response = STROM_CO_TRY(co_await ask_any<ApiKey::kListGroups>(connection, {}, deadline));
  std::vector<GroupInfo> groups;
  for (const proto::PbGroup& group : response.groups()) groups.push_back(group_info_of(group));
  co_return groups;
}

Task<Result<std::optional<GroupInfo>>> describe_group(Connection& connection, std::string group,
                                                      Deadline deadline) {
  proto::DescribeGroupRequest request;
  request.set_group_id(std::move(group));
  const auto response = STROM_CO_TRY(co_await ask_any<ApiKey::kDescribeGroup>(connection, request, deadline));
  co_return response.has_group() ? std::optional(group_info_of(response.group())) : std::nullopt;
}

Task<Result<BucketPositions>> committed_offsets(Connection& connection, std::string group,
                                                model::TableId table, Deadline deadline) {
  proto::DescribeGroupRequest request;
  request.set_group_id(std::move(group));
  request.set_table_id(table.value);
  const auto response = STROM_CO_TRY(co_await ask_any<ApiKey::kDescribeGroup>(connection, request, deadline));
  BucketPositions positions;
  for (const proto::PbGroupTable& entry : response.group().tables()) {
    // A Kafka client commits a negative offset to say that it has none.
    for (const proto::PbGroupOffset& offset : entry.offsets()) {
      if (offset.offset() >= 0) positions[bucket_named_by(table, offset)] = model::Offset(offset.offset());
    }
  }
  co_return positions;
}

Task<Status> commit_offsets(Connection& connection, OffsetCommit commit, Deadline deadline) {
  if (commit.offsets.empty()) co_return Status();
  const model::TableId table = commit.offsets.begin()->first.table;
  if (commit.offsets.rbegin()->first.table != table)
    co_return make_error(ErrorCode::kInvalidConfig, "the commit has offsets of several tables; expected one");
  proto::CommitOffsetsRequest request;
  request.set_group_id(commit.group);
  request.set_table_id(table.value);
  for (const auto& [bucket, offset] : commit.offsets) {
    proto::PbOffsetCommit& entry = *request.add_offsets();
    rpc::set_bucket(entry, bucket);
    entry.set_offset(offset.value);
    if (commit.expected)
      entry.set_expected_offset(commit.expected->contains(bucket) ? commit.expected->at(bucket).value : -1);
  }
  STROM_CO_TRY(co_await ask_any<ApiKey::kCommitOffsets>(connection, std::move(request), deadline));
  co_return Status();
}

Task<Result<bool>> delete_group(Connection& connection, std::string group,
                                std::optional<model::TableId> table, Deadline deadline) {
  proto::DeleteGroupRequest request;
  request.set_group_id(std::move(group));
  if (table) request.set_table_id(table->value);
  const auto response = STROM_CO_TRY(co_await ask_any<ApiKey::kDeleteGroup>(connection, request, deadline));
  co_return response.found();
}

Task<Result<GroupDeletion>> delete_group_offsets(Connection& connection, std::string group,
                                                 model::TableId table, Deadline deadline) {
  proto::DeleteGroupRequest request;
  request.set_group_id(std::move(group));
  request.set_table_id(table.value);
  const auto response = STROM_CO_TRY(co_await ask_any<ApiKey::kDeleteGroup>(connection, request, deadline));
  GroupDeletion deletion{response.found()};
  if (response.has_deleted_offsets()) deletion.offsets = response.deleted_offsets();
  co_return deletion;
}

}  // namespace strom::client
