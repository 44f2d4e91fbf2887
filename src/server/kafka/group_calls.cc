#include "server/kafka/group_calls.h"

#include <set>

#include "server/kafka/requests.h"

namespace strom::server {

namespace {

// As in Kafka, the empty ID is for clients that commit offsets without joining, and for administration.
bool takes_empty_group_id(kafka::ApiKey key) {
  using enum kafka::ApiKey;
  return key == kOffsetCommit || key == kOffsetFetch || key == kDescribeGroups || key == kDeleteGroups;
}

}  // namespace

Result<GroupCall> group_call(const KafkaCall& call, const std::string& group, GroupConsistency consistency) {
  // This is below the request timeouts of clients, and above the time of two writes.
  constexpr async::Duration kTimeout = std::chrono::seconds(15);
  STROM_TRY(call.authorize_group(group));
  if (!kafka::is_valid_group_id(group) || (group.empty() && !takes_empty_group_id(call.header.key)))
    return kafka::error(kafka::Code::kInvalidGroupId, "invalid group ID");
  const Services& services = call.services();
  const GroupShard& shard = *services.tablet().groups;
  if (!shard.table().ok()) return kafka::error(kafka::Code::kCoordinatorLoadInProgress, "no metadata yet");
  const auto location = shard.locate(group);
  if (!location.ok() || location->server != services.facts().server)
    return kafka::error(kafka::Code::kNotCoordinator, "this server does not coordinate the group");
  call.context.goes_to(services.owner(location->bucket));
  return GroupCall{services, location->bucket, consistency,
                   call.context.deadline.earlier(services.loop().now() + kTimeout)};
}

Result<GroupCall> rebalance_call(const KafkaCall& call, const std::string& group) {
  GroupCall waiting = STROM_TRY(group_call(call, group, GroupConsistency::kConfirmed));
  waiting.deadline.at = async::Instant::never();
  return waiting;
}

async::Task<Status> admit_group_id(GroupCall call, const std::string& group) {
  const Status admitted = co_await call.services.tablet().groups->admit_group_id(group, call.deadline);
  if (admitted.code() != ErrorCode::kUnsupportedVersion) co_return admitted;
  co_return kafka::error(kafka::Code::kInvalidGroupId, "{}", admitted.error().message);
}

kafka::Code group_code(const Error& error) {
  if (error.code >= kafka::embed(kafka::Code::kUnknownServerError)) return kafka::code_of(error);
  const bool has_moved = error.code == ErrorCode::kNotLeaderOrFollower || error.code == ErrorCode::kNetwork;
  return has_moved ? kafka::Code::kNotCoordinator : kafka::Code::kCoordinatorNotAvailable;
}

std::vector<std::string> distinct_groups(std::vector<std::string> groups) {
  std::set<std::string> seen;
  std::erase_if(groups, [&seen](const std::string& group) { return !seen.insert(group).second; });
  return groups;
}

void serve_kafka_groups(KafkaShard& shard) {
  serve_kafka_find_coordinator(shard);
  serve_kafka_join_group(shard);
  serve_kafka_sync_group(shard);
  serve_kafka_heartbeat(shard);
  serve_kafka_leave_group(shard);
  serve_kafka_offset_commit(shard);
  serve_kafka_offset_fetch(shard);
  serve_kafka_offset_delete(shard);
  serve_kafka_describe_groups(shard);
  serve_kafka_list_groups(shard);
  serve_kafka_delete_groups(shard);
  serve_kafka_consumer_group_heartbeat(shard);
  serve_kafka_consumer_group_describe(shard);
  serve_kafka_txn_offset_commit(shard);
}

}  // namespace strom::server
