// DeleteGroups: removes groups that have no members, with their offsets.
#include "async/join.h"
#include "kafka/group/admin_messages.h"
#include "server/kafka/group_calls.h"
#include "server/kafka/requests.h"

namespace strom::server {

using async::Task;
using kafka::Code;

namespace {

Task<kafka::DeleteGroupsResponse::Group> delete_kafka_group(const KafkaCall& call, std::string id) {
  const auto target = group_call(call, id, GroupConsistency::kConfirmed);
  if (!target.ok()) co_return kafka::DeleteGroupsResponse::Group{id, group_code(target.error())};
  auto remove = [id](kafka::GroupSet& groups, kafka::GroupTime) { return groups.remove(id); };
  const Result<Code> removed = co_await on_groups(*target, std::move(remove));
  const Code code = group_code(removed);
  call.audit({{"group", id}}, code == Code::kNone ? Status() : kafka::error(code, "not deleted"));
  co_return kafka::DeleteGroupsResponse::Group{id, code};
}

Task<Result<kafka::DeleteGroupsResponse>> handle_delete_groups(KafkaCall call,
                                                               kafka::DeleteGroupsRequest request) {
  const auto remove = [&call](std::string id) { return delete_kafka_group(call, std::move(id)); };
  auto groups = co_await async::for_each(call.services().loop(), distinct_groups(std::move(request.groups)),
                                         kGroupsAtOnce, remove);
  co_return kafka::DeleteGroupsResponse{.groups = std::move(groups)};
}

}  // namespace

void serve_kafka_delete_groups(KafkaShard& shard) {
  shard.dispatcher.on<kafka::DeleteGroupsRequest>(handle_delete_groups);
}

}  // namespace strom::server
