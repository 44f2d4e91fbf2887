// JoinGroup: enters a member into the group's next generation, and waits until that begins.
#include "base/uuid.h"
#include "kafka/group/membership_messages.h"
#include "server/kafka/group_calls.h"
#include "server/kafka/requests.h"

namespace strom::server {

using async::Task;
using kafka::Code;

namespace {

kafka::MemberJoin member_join_of(const KafkaCall& call, const kafka::JoinGroupRequest& request) {
  async::Runtime& runtime = call.services().runtime();
  const uint64_t random = runtime.random();
  kafka::MemberJoin join{.member = {.id = request.member,
                                    .instance_id = request.instance,
                                    .client_id = call.header.client_id,
                                    .client_host = auth::host_of(call.context.connection->peer),
                                    .session_timeout = Millis(request.session_timeout_ms),
                                    .rebalance_timeout = Millis(request.rebalance_timeout_ms)},
                         .protocol_type = request.protocol_type,
                         .random_id = make_uuid(random, runtime.random()),
                         .confirms_member_id = call.header.version >= 4,
                         .can_skip_assignment = call.header.version >= 9};
  for (const auto& [name, metadata] : request.protocols)
    join.member.protocols.push_back({name, Buffer(metadata.view().begin(), metadata.view().end())});
  return join;
}

// Not a coroutine, so that the request's memory is released before the wait.
// NOLINTNEXTLINE(performance-unnecessary-value-param)
Task<Result<kafka::JoinOutcome>> begin_join(const KafkaCall& call, kafka::JoinGroupRequest request) {
  const auto target = rebalance_call(call, request.group);
  if (!target.ok()) return async::ready<Result<kafka::JoinOutcome>>(target.error());
  return await_group_reply<kafka::JoinOutcome>(
      *target, [group = request.group, join = member_join_of(call, request)](
                   kafka::GroupSet& groups, kafka::GroupTime now, kafka::JoinReply reply) mutable {
        groups.join(group, std::move(join), now, std::move(reply));
      });
}

Task<Result<kafka::JoinGroupResponse>> handle_join_group(KafkaCall call, kafka::JoinGroupRequest request) {
  kafka::JoinGroupResponse response{.member = request.member};
  if (!kafka::is_valid_group_name(request.group)) {
    const auto target = group_call(call, request.group, GroupConsistency::kConfirmed);
    Status admitted = target.ok() ? Status() : target.error();
    if (target.ok()) admitted = co_await admit_group_id(*target, request.group);
    if (!admitted.ok()) {
      response.error = group_code(admitted.error());
      co_return response;
    }
  }
  auto joining = begin_join(call, std::move(request));
  auto joined = co_await std::move(joining);
  response.error = joined.ok() ? joined->error : group_code(joined.error());
  if (joined.ok()) response.member = std::move(joined->member_id);
  if (response.error != Code::kNone) co_return response;
  response.generation = joined->generation.value;
  response.protocol_type = std::move(joined->protocol_type);
  response.protocol = std::move(joined->protocol);
  response.leader = std::move(joined->leader);
  response.skip_assignment = joined->skip_assignment;
  for (auto& [id, instance, metadata] : joined->members)
    response.members.push_back({std::move(id), std::move(instance), Slice::own(std::move(metadata))});
  co_return response;
}

}  // namespace

void serve_kafka_join_group(KafkaShard& shard) {
  shard.dispatcher.on<kafka::JoinGroupRequest>(handle_join_group);
}

}  // namespace strom::server
