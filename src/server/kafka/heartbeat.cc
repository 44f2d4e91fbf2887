// Heartbeat: renews a member's session, and tells it of a rebalance. It never waits for a write.
#include "kafka/group/membership_messages.h"
#include "server/kafka/group_calls.h"
#include "server/kafka/requests.h"

namespace strom::server {

using async::Task;
using kafka::Code;

namespace {

Task<Result<kafka::HeartbeatResponse>> handle_heartbeat(KafkaCall call, kafka::HeartbeatRequest request) {
  const auto target = group_call(call, request.group, GroupConsistency::kImmediate);
  if (!target.ok()) co_return kafka::HeartbeatResponse{.error = group_code(target.error())};
  auto renew = [request = std::move(request)](kafka::GroupSet& groups, kafka::GroupTime now) {
    const kafka::MemberClaim claim{request.member, request.instance, kafka::Generation(request.generation)};
    return groups.heartbeat(request.group, claim, now);
  };
  const Result<Code> renewed = co_await on_groups(*target, std::move(renew));
  co_return kafka::HeartbeatResponse{.error = group_code(renewed)};
}

}  // namespace

void serve_kafka_heartbeat(KafkaShard& shard) {
  shard.dispatcher.on<kafka::HeartbeatRequest>(handle_heartbeat);
}

}  // namespace strom::server
