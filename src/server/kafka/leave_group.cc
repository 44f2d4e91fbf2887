// LeaveGroup: a member leaves, or an administrator removes members.
#include "kafka/group/membership_messages.h"
#include "server/kafka/group_calls.h"
#include "server/kafka/requests.h"

namespace strom::server {

using async::Task;
using kafka::Code;

namespace {

Task<Result<kafka::LeaveGroupResponse>> handle_leave_group(KafkaCall call, kafka::LeaveGroupRequest request) {
  const auto target = group_call(call, request.group, GroupConsistency::kConfirmed);
  if (!target.ok()) co_return kafka::LeaveGroupResponse{.error = group_code(target.error())};
  auto leave = [request = std::move(request)](kafka::GroupSet& groups, kafka::GroupTime now) {
    kafka::LeaveGroupResponse response;
    for (const auto& member : request.members) {
      response.members.push_back(
          {member.id, member.instance, groups.leave(request.group, {member.id, member.instance}, now)});
    }
    return response;
  };
  auto left = co_await on_groups(*target, std::move(leave));
  if (!left.ok()) co_return kafka::LeaveGroupResponse{.error = group_code(left.error())};
  if (call.header.version < 3) left->error = left->members.front().error;
  co_return left;
}

}  // namespace

void serve_kafka_leave_group(KafkaShard& shard) {
  shard.dispatcher.on<kafka::LeaveGroupRequest>(handle_leave_group);
}

}  // namespace strom::server
