// SyncGroup: the leader delivers a generation's assignments, and each member waits for its own.
#include "kafka/group/membership_messages.h"
#include "server/kafka/group_calls.h"
#include "server/kafka/requests.h"

namespace strom::server {

using async::Task;
using kafka::Code;

namespace {

// Not a coroutine, so that the request's memory is released before the wait.
Task<Result<kafka::SyncOutcome>> begin_sync(const KafkaCall& call, kafka::SyncGroupRequest request) {
  const auto target = rebalance_call(call, request.group);
  if (!target.ok()) return async::ready<Result<kafka::SyncOutcome>>(target.error());
  kafka::MemberSync sync{{request.member, request.instance, kafka::Generation(request.generation)},
                         request.protocol_type,
                         request.protocol};
  for (const auto& [member, bytes] : request.assignments)
    sync.assignments.emplace_back(member, Buffer(bytes.view().begin(), bytes.view().end()));
  return await_group_reply<kafka::SyncOutcome>(
      *target, [group = request.group, sync = std::move(sync)](kafka::GroupSet& groups, kafka::GroupTime now,
                                                               kafka::SyncReply reply) mutable {
        groups.sync(group, std::move(sync), now, std::move(reply));
      });
}

Task<Result<kafka::SyncGroupResponse>> handle_sync_group(KafkaCall call, kafka::SyncGroupRequest request) {
  auto syncing = begin_sync(call, std::move(request));
  auto synced = co_await std::move(syncing);
  const Code error = synced.ok() ? synced->error : group_code(synced.error());
  if (error != Code::kNone) co_return kafka::SyncGroupResponse{.error = error};
  co_return kafka::SyncGroupResponse{.protocol_type = std::move(synced->protocol_type),
                                     .protocol = std::move(synced->protocol),
                                     .assignment = Slice::own(std::move(synced->assignment))};
}

}  // namespace

void serve_kafka_sync_group(KafkaShard& shard) {
  shard.dispatcher.on<kafka::SyncGroupRequest>(handle_sync_group);
}

}  // namespace strom::server
