// ListGroups: the groups that this server coordinates and the session may describe. Clients ask every server.
#include "kafka/group/admin_messages.h"
#include "model/names.h"
#include "server/kafka/group_calls.h"
#include "server/kafka/requests.h"

namespace strom::server {

using async::Task;
using kafka::Code;

namespace {

using ListedGroups = std::vector<kafka::ListGroupsResponse::Group>;

bool passes_group_filter(const std::vector<std::string>& filter, std::string_view value) {
  const auto matches = [value](const std::string& wanted) {
    return model::equal_ignoring_case(wanted, value);
  };
  return filter.empty() || std::ranges::any_of(filter, matches);
}

ListedGroups list_group_set(kafka::GroupSet& groups, kafka::GroupTime) {
  ListedGroups listed;
  for (const auto& [id, entry] : groups.entries()) {
    listed.push_back(
        {id, entry.protocol_type(), std::string(to_string(entry.state())), std::string(entry.type())});
  }
  return listed;
}

// Fails while any bucket has no leader, because no server would list its groups.
Task<Result<ListedGroups>> list_coordinated_groups(const KafkaCall& call) {
  const GroupShard& shard = *call.services().tablet().groups;
  const MetadataCache::Table* table = STROM_CO_TRY(shard.table());
  const int32_t bucket_count = table != nullptr ? table->info->bucket_count : 0;
  ListedGroups all;
  for (int32_t id = 0; id < bucket_count; ++id) {
    const GroupLocation location = STROM_CO_TRY(shard.locate(model::BucketId(id)));
    if (location.server != call.services().facts().server) continue;
    const GroupCall target{call.services(), location.bucket, GroupConsistency::kImmediate,
                           call.context.deadline};
    ListedGroups listed = STROM_CO_TRY(co_await on_groups(target, &list_group_set));
    std::ranges::move(listed, std::back_inserter(all));
  }
  co_return all;
}

Task<Result<kafka::ListGroupsResponse>> handle_list_groups(KafkaCall call, kafka::ListGroupsRequest request) {
  const bool wants_classic = passes_group_filter(request.types, "classic");
  const bool wants_consumer = passes_group_filter(request.types, "consumer");
  if (!wants_classic && !wants_consumer) co_return kafka::ListGroupsResponse();
  auto groups = co_await list_coordinated_groups(call);
  if (!groups.ok()) co_return kafka::ListGroupsResponse{.error = Code::kCoordinatorNotAvailable};
  std::set<std::optional<kafka::GroupState>> states;
  for (const std::string& state : request.states) states.insert(kafka::parse_group_state(state));
  // As in Kafka, DESCRIBE on the cluster shows all groups.
  const bool sees_all = call.allows(auth::Operation::kDescribe, auth::Resource::kafka_cluster());
  std::erase_if(*groups, [&](const kafka::ListGroupsResponse::Group& group) {
    return !(group.type == "classic" ? wants_classic : wants_consumer) ||
           (!states.empty() && !states.contains(kafka::parse_group_state(group.state))) ||
           (!sees_all && !call.allows(call.rule.operation, auth::Resource::group(group.id)));
  });
  co_return kafka::ListGroupsResponse{.groups = *std::move(groups)};
}

}  // namespace

void serve_kafka_list_groups(KafkaShard& shard) {
  shard.dispatcher.on<kafka::ListGroupsRequest>(handle_list_groups);
}

}  // namespace strom::server
