// ListPartitionReassignments shows the moves of `strom cluster rebalance`. The coordinator alone places
// replicas and leaders, so ElectLeaders only reports, and AlterPartitionReassignments is refused.
#include "kafka/messages/replica_placement.h"

#include <algorithm>
#include <map>
#include <set>

#include "model/rebalance.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/typed.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/requests.h"
#include "server/kafka/topic_admin.h"

namespace strom::server {

using async::Task;
using kafka::ElectLeadersRequest;
using kafka::ListPartitionReassignmentsResponse;

namespace {

template <class Topics>
size_t count_named_partitions(const Topics& topics) {
  size_t count = 0;
  for (const auto& topic : topics) count += topic.partitions.size();
  return count;
}

// Returns nothing if the move is over, or changes only the leader.
std::optional<ListPartitionReassignmentsResponse::Partition> ongoing_reassignment(
    const proto::PbRebalanceProgressForBucket& progress) {
  if (progress.rebalance_status() > static_cast<int32_t>(model::RebalanceStatus::kRunning))
    return std::nullopt;
  const proto::PbRebalancePlanForBucket& plan = progress.rebalance_plan();
  const auto lacks = [](const auto& replicas, int32_t id) {
    return std::find(replicas.begin(), replicas.end(), id) == replicas.end();
  };
  ListPartitionReassignmentsResponse::Partition move{.index = plan.bucket_id()};
  for (const int32_t id : plan.new_replicas()) {
    move.replicas.push_back(id);
    if (lacks(plan.original_replicas(), id)) move.adding.push_back(id);
  }
  for (const int32_t id : plan.original_replicas()) {
    if (!lacks(plan.new_replicas(), id)) continue;
    move.replicas.push_back(id);
    move.removing.push_back(id);
  }
  if (move.adding.empty() && move.removing.empty()) return std::nullopt;
  return move;
}

Task<Result<ListPartitionReassignmentsResponse>> handle_list_reassignments(
    KafkaCall call, kafka::ListPartitionReassignmentsRequest request) {
  STROM_CO_TRY(co_await begin_admin_request(call, 0));
  ListPartitionReassignmentsResponse response;
  set_admin_outcome(response, call.authorize_request());
  if (response.error != kafka::Code::kNone) co_return response;
  const auto rebalance = co_await rpc::call<rpc::ApiKey::kListRebalanceProgress>(
      call.shard.coordinator(), proto::ListRebalanceProgressRequest(), call.context.deadline);
  if (!rebalance.ok()) {
    set_admin_outcome(response, rebalance.error());
    co_return response;
  }
  std::set<std::pair<std::string_view, int32_t>> wanted;
  for (const auto& topic :
       request.topics ? std::span(*request.topics) : std::span<kafka::PartitionsOfTopic>()) {
    for (const int32_t index : topic.partitions) wanted.emplace(topic.name, index);
  }
  for (const auto& table : rebalance->table_progress()) {
    const std::optional<Topic> topic = call.shard.topics.resolve(model::TableId(table.table_id()));
    if (!topic || topic->is_table()) continue;
    ListPartitionReassignmentsResponse::Topic entry{.name = topic->name};
    for (const auto& progress : table.buckets_progress()) {
      auto move = ongoing_reassignment(progress);
      if (move && (!request.topics || wanted.contains({topic->name, move->index})))
        entry.partitions.push_back(*std::move(move));
    }
    if (!entry.partitions.empty()) response.topics.push_back(std::move(entry));
  }
  co_return response;
}

// The cluster's permission covers no ordinary table, so those are not found.
Result<BucketMetadata> placement_of(const KafkaCall& call, const std::string& name, int32_t index) {
  const Result<Topic> topic = call.shard.topics.resolve(name);
  if (!topic.ok() || topic->is_table())
    return kafka::error(kafka::Code::kUnknownTopicOrPartition, "topic not found");
  const model::TableBucket bucket = STROM_TRY(topic->partition(index));
  const MetadataCache::Buckets& buckets = call.services().metadata().find(bucket.table)->buckets;
  const auto found = buckets.find(bucket.bucket);
  return found == buckets.end() ? BucketMetadata() : found->second;
}

Status check_reassignment(const KafkaCall& call, const std::string& topic, int32_t index) {
  STROM_TRY(placement_of(call, topic, index));
  return kafka::error(kafka::Code::kPolicyViolation,
                      "Kafka clients cannot start or cancel reassignments; use `strom cluster rebalance`");
}

Task<Result<kafka::AlterPartitionReassignmentsResponse>> handle_alter_reassignments(
    KafkaCall call, kafka::AlterPartitionReassignmentsRequest request) {
  STROM_CO_TRY(co_await begin_admin_request(call, count_named_partitions(request.topics)));
  kafka::AlterPartitionReassignmentsResponse response{.allow_factor_change = request.allow_factor_change};
  const Status allowed = call.authorize_request();
  set_admin_outcome(response, allowed);
  for (const auto& topic : request.topics) {
    kafka::PlacementOutcomes& outcomes = response.topics.emplace_back();
    outcomes.name = topic.name;
    for (const auto& partition : topic.partitions) {
      outcomes.partitions.push_back({.index = partition.index});
      set_admin_outcome(outcomes.partitions.back(),
                        allowed.ok() ? check_reassignment(call, topic.name, partition.index) : allowed);
    }
  }
  co_return response;
}

Status check_election(const KafkaCall& call, int8_t election, const std::string& topic, int32_t index) {
  const BucketMetadata bucket = STROM_TRY(placement_of(call, topic, index));
  if (election == ElectLeadersRequest::kUnclean) {
    if (bucket.leader) return kafka::error(kafka::Code::kElectionNotNeeded, "the partition has a leader");
    return kafka::error(kafka::Code::kEligibleLeadersNotAvailable,
                        "Kafka clients cannot start an unclean election; use `strom cluster elect`");
  }
  if (!bucket.replicas.empty() && bucket.leader == bucket.replicas.front())
    return kafka::error(kafka::Code::kElectionNotNeeded, "the preferred replica is the leader");
  return kafka::error(kafka::Code::kPreferredLeaderNotAvailable,
                      "the coordinator elects the preferred replica by itself, once it has been in sync for "
                      "strom.preferred-leader.delay");
}

std::vector<kafka::PartitionsOfTopic> all_topic_partitions(const KafkaCall& call) {
  std::vector<kafka::PartitionsOfTopic> all;
  for (const Topic& topic : call.shard.topics.list()) {
    all.push_back({.name = topic.name});
    for (int32_t index = 0; index < topic.table->bucket_count; ++index)
      all.back().partitions.push_back(index);
  }
  return all;
}

Task<Result<kafka::ElectLeadersResponse>> handle_elect_leaders(KafkaCall call, ElectLeadersRequest request) {
  STROM_CO_TRY(
      co_await begin_admin_request(call, request.topics ? count_named_partitions(*request.topics) : 0));
  Status valid = call.authorize_request();
  if (valid.ok() && request.election != ElectLeadersRequest::kPreferred &&
      request.election != ElectLeadersRequest::kUnclean) {
    valid = kafka::error(kafka::Code::kInvalidRequest,
                         "invalid election type {}; valid values: 0 (preferred), 1 (unclean)",
                         int{request.election});
  }
  kafka::ElectLeadersResponse response{.error = kafka::code_of(valid.code())};
  const bool all = !request.topics;
  if (all && !valid.ok()) co_return response;
  const std::vector<kafka::PartitionsOfTopic> topics =
      all ? all_topic_partitions(call) : *std::move(request.topics);
  for (const kafka::PartitionsOfTopic& topic : topics) {
    kafka::PlacementOutcomes& outcomes = response.topics.emplace_back();
    outcomes.name = topic.name;
    for (const int32_t index : topic.partitions) {
      kafka::PlacementOutcomes::Partition partition{.index = index};
      set_admin_outcome(partition,
                        valid.ok() ? check_election(call, request.election, topic.name, index) : valid);
      if (!all || partition.error != kafka::Code::kElectionNotNeeded)
        outcomes.partitions.push_back(std::move(partition));
    }
  }
  co_return response;
}

}  // namespace

void serve_kafka_replica_placement(KafkaShard& shard) {
  shard.dispatcher.on<kafka::ListPartitionReassignmentsRequest>(handle_list_reassignments);
  shard.dispatcher.on<kafka::AlterPartitionReassignmentsRequest>(handle_alter_reassignments);
  shard.dispatcher.on<ElectLeadersRequest>(handle_elect_leaders);
}

}  // namespace strom::server
