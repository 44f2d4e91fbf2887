// ConsumerGroupDescribe: the members and assignments of groups of the consumer protocol. It also needs
// DESCRIBE on each assigned topic. Clients describe any other group with DescribeGroups.
#include "async/join.h"
#include "base/display_text.h"
#include "kafka/group/assignors.h"
#include "kafka/group/consumer_messages.h"
#include "server/kafka/group_calls.h"
#include "server/kafka/requests.h"

namespace strom::server {

using async::Task;
using kafka::Code;
using kafka::ConsumerGroupDescribeResponse;

namespace {

struct ConsumerGroupView {
  kafka::GroupState state;
  kafka::Assignor assignor;
  kafka::ConsumerMembership membership;
};

// The partitions of deleted topics are left out, and so are those of tables that Metadata reports as missing.
Result<ConsumerGroupDescribeResponse::Assignment> described_consumer_assignment(
    const KafkaCall& call, const kafka::ConsumerPartitions& partitions) {
  ConsumerGroupDescribeResponse::Assignment described;
  for (auto& [table, indexes] : kafka::partitions_by_table(partitions)) {
    const std::optional<Topic> topic = call.shard.topics.resolve(table);
    if (!topic) continue;
    if (!call.allows(auth::Operation::kDescribe, *topic)) {
      if (topic->is_table() && call.topic(topic->name, auth::Operation::kDescribe).code() ==
                                   kafka::embed(Code::kUnknownTopicOrPartition))
        continue;
      return kafka::error(Code::kTopicAuthorizationFailed,
                          "the group reads a topic that {} is not authorized to DESCRIBE",
                          call.session().principal());
    }
    described.topics.push_back({topic->id, topic->name, std::move(indexes)});
  }
  return described;
}

Result<ConsumerGroupDescribeResponse::Group> described_consumer_group(const KafkaCall& call,
                                                                      const ConsumerGroupView& view) {
  ConsumerGroupDescribeResponse::Group group{.state = std::string(to_string(view.state)),
                                             .epoch = view.membership.epoch.value,
                                             .assignment_epoch = view.membership.assignment_epoch.value,
                                             .assignor = std::string(to_string(view.assignor))};
  for (const kafka::ConsumerMember& member : view.membership.members) {
    auto assigned = STROM_TRY(described_consumer_assignment(call, member.assigned()));
    auto target = STROM_TRY(described_consumer_assignment(call, member.target));
    // Kafka prints the host as a Java address, which begins with a slash.
    group.members.push_back({member.id, member.instance_id, member.rack, member.epoch.value, member.client_id,
                             "/" + member.client_host, member.topics, member.pattern.text,
                             std::move(assigned), std::move(target)});
  }
  return group;
}

Task<Result<ConsumerGroupDescribeResponse::Group>> describe_consumer_group(const KafkaCall& call,
                                                                           std::string id) {
  const GroupCall target = STROM_CO_TRY(group_call(call, id, GroupConsistency::kImmediate));
  auto read = [id](kafka::GroupSet& groups, kafka::GroupTime) -> std::optional<ConsumerGroupView> {
    const kafka::GroupSet::Entry* entry = groups.find(id);
    if (entry == nullptr || !entry->consumers) return std::nullopt;
    return ConsumerGroupView{entry->state(), entry->consumers->assignor(), entry->consumers->membership()};
  };
  const std::optional<ConsumerGroupView> view = STROM_CO_TRY(co_await on_groups(target, std::move(read)));
  if (view) co_return described_consumer_group(call, *view);
  co_return kafka::error(Code::kGroupIdNotFound, "group '{}' not found, or it uses the classic protocol",
                         excerpt(id));
}

Task<Result<ConsumerGroupDescribeResponse>> handle_consumer_group_describe(
    KafkaCall call, kafka::ConsumerGroupDescribeRequest request) {
  const std::vector<std::string> ids = distinct_groups(std::move(request.groups));
  const auto describe = [&call](std::string id) { return describe_consumer_group(call, std::move(id)); };
  auto groups = co_await async::for_each(call.services().loop(), ids, kGroupsAtOnce, describe);
  ConsumerGroupDescribeResponse response;
  for (size_t i = 0; i < ids.size(); ++i) {
    if (!groups[i].ok()) {
      response.groups.push_back({group_code(groups[i].error()), groups[i].error().message, ids[i]});
      continue;
    }
    ConsumerGroupDescribeResponse::Group& group = response.groups.emplace_back(*std::move(groups[i]));
    group.id = ids[i];
    if (request.include_operations)
      group.operations = call.authorized_operations(auth::Resource::group(ids[i]));
  }
  co_return response;
}

}  // namespace

void serve_kafka_consumer_group_describe(KafkaShard& shard) {
  shard.dispatcher.on<kafka::ConsumerGroupDescribeRequest>(handle_consumer_group_describe);
}

}  // namespace strom::server
