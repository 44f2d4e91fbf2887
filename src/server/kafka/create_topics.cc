// CreateTopics. The coordinator places the replicas, unless the request assigns them.
#include "kafka/messages/create_topics.h"

#include "auth/kafka_permissions.h"
#include "coordinator/wal/rules.h"
#include "rpc/yield.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/requests.h"
#include "server/kafka/topic_admin.h"
#include "server/kafka/topic_creation.h"

namespace strom::server {

using async::Task;
using kafka::CreateTopicsRequest;
using kafka::CreateTopicsResponse;

namespace {

// The settings are optional in a response, and far larger than the request.
constexpr size_t kMaxTopicsWithSettings = 1000;

// Returns the assignments in the order of their partitions, and sets the counts that they imply.
Result<ReplicaLists> take_assignments(const KafkaCall& call, CreateTopicsRequest::Topic& topic,
                                      bool validate_only) {
  if (topic.assignments.empty()) return ReplicaLists();
  if (topic.partitions != -1 || topic.replication_factor != -1) {
    return kafka::error(
        kafka::Code::kInvalidRequest,
        "with replica assignments, the partition count and the replication factor must be -1");
  }
  std::ranges::sort(topic.assignments, {}, &CreateTopicsRequest::Assignment::partition);
  ReplicaLists lists;
  for (CreateTopicsRequest::Assignment& assignment : topic.assignments) {
    if (assignment.partition != std::ssize(lists)) {
      return kafka::error(kafka::Code::kInvalidReplicaAssignment,
                          "the assignments name partition {}; expected each of 0 to {} once",
                          assignment.partition, topic.assignments.size() - 1);
    }
    lists.push_back(std::move(assignment.brokers));
  }
  const size_t factor = std::min<size_t>(lists.front().size(), INT16_MAX);
  STROM_TRY(check_replica_lists(call, lists, factor, validate_only));
  topic.partitions = static_cast<int32_t>(lists.size());
  topic.replication_factor = static_cast<int16_t>(factor);
  return lists;
}

Result<model::TableDescriptor> new_topic_layout(const CreateTopicsRequest::Topic& topic) {
  if (topic.partitions < 1 && topic.partitions != -1) {
    return kafka::error(kafka::Code::kInvalidPartitions,
                        "invalid partition count {}; expected at least 1, or -1 for the default",
                        topic.partitions);
  }
  if (topic.replication_factor < 1 && topic.replication_factor != -1) {
    return kafka::error(kafka::Code::kInvalidReplicationFactor,
                        "invalid replication factor {}; expected at least 1, or -1 for the default",
                        topic.replication_factor);
  }
  model::TableDescriptor descriptor = model::topic_descriptor(topic.name);
  if (topic.partitions > 0) descriptor.distribution = model::Distribution{topic.partitions, {}};
  if (topic.replication_factor > 0)
    descriptor.properties.set(model::kReplicationFactorKey, fmt::to_string(topic.replication_factor));
  return descriptor;
}

bool may_describe_new_settings(const KafkaCall& call, const std::string& name) {
  if (!call.access().authorizes()) return true;
  const model::TablePath table{call.shard.topics.database(), model::topic_table_name(name)};
  return auth::contains(auth::allowed_on_topic(call.access(), call.session(), name, table),
                        auth::Operation::kDescribeConfigs);
}

void describe_new_settings(const model::TableDescriptor& descriptor, const KafkaDefaults& defaults,
                           CreateTopicsResponse::Topic& entry) {
  entry.configs.emplace();
  for (kafka::DescribedSetting& setting : kafka::describe_settings(descriptor, defaults.broker)) {
    entry.configs->push_back(
        {.name = std::string(setting.name),
         .value = std::move(setting.value),
         .read_only = setting.read_only,
         .source = setting.overridden ? kafka::kTopicConfigSource : kafka::kDefaultConfigSource});
  }
}

Task<Status> create_requested_topic(const KafkaCall& call, CreateTopicsRequest::Topic& topic,
                                    bool validate_only, const KafkaDefaults& defaults,
                                    CreateTopicsResponse::Topic& entry) {
  STROM_CO_TRY(check_new_topic(call, topic.name));
  ReplicaLists assignment = STROM_CO_TRY(take_assignments(call, topic, validate_only));
  model::TableDescriptor descriptor = STROM_CO_TRY(new_topic_layout(topic));
  std::vector<kafka::ConfigChange> settings;
  settings.reserve(topic.configs.size());
  for (const auto& config : topic.configs) settings.push_back({config.name, config.value});
  const kafka::PropertyChanges changes =
      STROM_CO_TRY(kafka::apply_new_settings(descriptor, settings, defaults.broker));
  int32_t factor = topic.replication_factor > 0 ? topic.replication_factor : defaults.replication_factor;
  // Kafka's tools send a replication factor for every topic.
  if (coordinator::is_diskless(descriptor.properties)) {
    descriptor.properties.erase(model::kReplicationFactorKey);
    factor = 1;
    for (std::vector<int32_t>& brokers : assignment) brokers.resize(1);
  }
  if (validate_only) {
    STROM_CO_TRY(validate_topic_descriptor(descriptor, defaults));
    if (const auto servers = std::ssize(call.services().metadata().servers()); factor > servers) {
      co_return kafka::error(kafka::Code::kInvalidReplicationFactor,
                             "the replication factor is {}, but only {} tablet servers are available", factor,
                             servers);
    }
  } else {
    if (call.context.deadline.passed(call.services().loop()) || call.context.deadline.stopped())
      co_return kafka::error(kafka::Code::kRequestTimedOut,
                             "the request timed out before it reached topic {}", topic.name);
    const auto table =
        STROM_CO_TRY(co_await create_topic(call, descriptor, std::move(assignment), call.context.deadline));
    if (table) entry.id = call.shard.topics.id_of(*table);
    report_settings_without_effect(call, topic.name, changes);
  }
  entry.partitions = descriptor.bucket_count().value_or(defaults.partitions);
  entry.replication_factor = static_cast<int16_t>(factor);
  // The coordinator may have other defaults than this server.
  if (const Result<Topic> created = call.shard.topics.resolve(topic.name);
      created.ok() && !created->is_table()) {
    if (entry.id == kafka::kNoTopicId && !validate_only) entry.id = created->id;
    entry.partitions = created->table->bucket_count;
    entry.replication_factor = static_cast<int16_t>(created->table->options.replication_factor.value_or(1));
  }
  if (may_describe_new_settings(call, topic.name)) {
    describe_new_settings(descriptor, defaults, entry);
  } else {
    entry = {.name = topic.name, .id = entry.id, .config_error = kafka::Code::kTopicAuthorizationFailed};
  }
  co_return Status();
}

Task<Result<CreateTopicsResponse>> handle_create_topics(KafkaCall call, CreateTopicsRequest request) {
  const KafkaDefaults defaults = STROM_CO_TRY(co_await begin_admin_request(call, request.topics.size()));
  CreateTopicsResponse response;
  for (CreateTopicsRequest::Topic& topic : request.topics) {
    CreateTopicsResponse::Topic entry{.name = topic.name};
    const Status outcome =
        co_await create_requested_topic(call, topic, request.validate_only, defaults, entry);
    set_admin_outcome(entry, outcome);
    if (response.topics.size() >= kMaxTopicsWithSettings) entry.configs.reset();
    response.topics.push_back(std::move(entry));
    co_await rpc::Yield{call.services().loop()};
  }
  co_return response;
}

}  // namespace

void serve_kafka_create_topics(KafkaShard& shard) {
  shard.dispatcher.on<CreateTopicsRequest>(handle_create_topics);
}

}  // namespace strom::server
