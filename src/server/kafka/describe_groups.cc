// DescribeGroups: the state and members of classic groups. As in Kafka, a group that does not exist or uses
// the consumer protocol has the state Dead.
#include "async/join.h"
#include "kafka/group/admin_messages.h"
#include "server/kafka/group_calls.h"
#include "server/kafka/requests.h"

namespace strom::server {

using async::Task;
using kafka::Code;

namespace {

using DescribedGroup = kafka::DescribeGroupsResponse::Group;

// During a rebalance, the protocol and the assignments are undecided and left empty.
DescribedGroup described_group_of(const kafka::GroupSet::Entry* entry) {
  if (entry == nullptr || entry->consumers) return {.state = "Dead"};
  kafka::Membership group = entry->group.membership();
  const bool is_stable = group.state == kafka::GroupState::kStable;
  DescribedGroup described{.state = std::string(to_string(group.state)),
                           .protocol_type = group.protocol_type,
                           .protocol = is_stable ? group.protocol : ""};
  for (kafka::GroupMember& member : group.members) {
    // Kafka prints the host as a Java address, which begins with a slash.
    described.members.push_back({member.id, member.instance_id, member.client_id, "/" + member.client_host});
    if (!is_stable) continue;
    described.members.back().metadata = Slice::copy(*member.metadata(group.protocol));
    described.members.back().assignment = Slice::own(std::move(member.assignment));
  }
  return described;
}

Task<Result<DescribedGroup>> describe_kafka_group(const KafkaCall& call, std::string id) {
  const GroupCall target = STROM_CO_TRY(group_call(call, id, GroupConsistency::kImmediate));
  auto describe = [id](kafka::GroupSet& groups, kafka::GroupTime) {
    return described_group_of(groups.find(id));
  };
  co_return co_await on_groups(target, std::move(describe));
}

Task<Result<kafka::DescribeGroupsResponse>> handle_describe_groups(KafkaCall call,
                                                                   kafka::DescribeGroupsRequest request) {
  const std::vector<std::string> ids = distinct_groups(std::move(request.groups));
  const auto describe = [&call](std::string id) { return describe_kafka_group(call, std::move(id)); };
  auto groups = co_await async::for_each(call.services().loop(), ids, kGroupsAtOnce, describe);
  kafka::DescribeGroupsResponse response;
  for (size_t i = 0; i < ids.size(); ++i) {
    DescribedGroup& group = response.groups.emplace_back(
        groups[i].ok() ? *std::move(groups[i]) : DescribedGroup{.error = group_code(groups[i].error())});
    group.id = ids[i];
    if (request.include_operations && groups[i].ok())
      group.operations = call.authorized_operations(auth::Resource::group(ids[i]));
  }
  co_return response;
}

}  // namespace

void serve_kafka_describe_groups(KafkaShard& shard) {
  shard.dispatcher.on<kafka::DescribeGroupsRequest>(handle_describe_groups);
}

}  // namespace strom::server
