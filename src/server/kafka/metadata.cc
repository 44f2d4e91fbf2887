// Metadata: the tablet servers on the client's listener, and topics with their leaders, from the shard's
// metadata cache. A topic is created on first use.
#include "kafka/messages/metadata.h"

#include <set>

#include "base/log_gate.h"
#include "base/logging.h"
#include "server/cluster/identity.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/partition_metadata.h"
#include "server/kafka/requests.h"
#include "server/kafka/topic_creation.h"

namespace strom::server {

using async::Task;
using kafka::MetadataRequest;
using kafka::MetadataResponse;

namespace {

// A client asks again for the topics beyond these limits.
constexpr size_t kMaxCreationsPerRequest = 32;
constexpr async::Duration kCreationTimeout = std::chrono::seconds(5);

MetadataResponse::Topic describe_topic(const KafkaCall& call, const MetadataRequest& request,
                                       const Topic& topic) {
  MetadataResponse::Topic described{.name = topic.name, .id = topic.id};
  for (int32_t index = 0; index < topic.table->bucket_count; ++index)
    described.partitions.push_back(describe_partition(call, topic, index));
  if (request.include_topic_operations) described.operations = call.authorized_operations(topic);
  return described;
}

// A refusal does not tell the topic's name.
MetadataResponse::Topic describe_topic_by_id(const KafkaCall& call, const MetadataRequest& request,
                                             const kafka::Uuid& id) {
  if (call.header.version < 12) return {.error = kafka::Code::kInvalidRequest, .name = "", .id = id};
  const Result<Topic> topic = call.topic_by_id(id);
  if (topic.ok()) return describe_topic(call, request, *topic);
  const kafka::Code code = kafka::code_of(topic.error());
  return {.error = code == kafka::Code::kTopicAuthorizationFailed ? code : kafka::Code::kUnknownTopicId,
          .id = id};
}

// Every broker forwards administrative requests, so each names itself as the controller.
void describe_brokers(const KafkaCall& call, MetadataResponse& response) {
  const ServerFacts& facts = call.services().facts();
  for (const auto& [id, address] : call.services().metadata().servers()) {
    if (const model::Endpoint* endpoint = model::find_endpoint(address.endpoints, call.listener())) {
      response.brokers.push_back({id.value, endpoint->host, endpoint->port, address.rack});
      if (response.controller < 0 || id == facts.server) response.controller = id.value;
    }
  }
  response.cluster_id = facts.identity->cluster_id();
}

class MetadataHandler {
 public:
  Task<Result<MetadataResponse>> serve(KafkaCall call, MetadataRequest request) {
    STROM_CO_TRY(co_await check_metadata_is_current(call));
    MetadataResponse response;
    if (!request.topics || (request.topics->empty() && call.header.version == 0)) {
      for (const Topic& topic : call.topics(call.rule.operation))
        response.topics.push_back(describe_topic(call, request, topic));
    } else {
      const bool may_create =
          request.allow_creation && call.shard.options.get(option::kKafkaAutoCreateTopics);
      std::set<std::string> names;
      std::set<kafka::Uuid> ids;
      for (MetadataRequest::Topic& topic : *request.topics) {
        if (topic.id != kafka::kNoTopicId) {
          ids.insert(topic.id);
        } else {
          names.insert(std::move(topic.name).value_or(""));
        }
      }
      for (const kafka::Uuid& id : ids) response.topics.push_back(describe_topic_by_id(call, request, id));
      Creations creations{.deadline =
                              call.context.deadline.earlier(call.services().loop().now() + kCreationTimeout)};
      for (const std::string& name : names) {
        Result<Topic> topic = call.topic(name);
        if (may_create && topic.code() == kafka::embed(kafka::Code::kUnknownTopicOrPartition))
          topic = co_await create(call, name, creations);
        response.topics.push_back(topic.ok() ? describe_topic(call, request, *topic)
                                             : refuse(call, name, topic.error()));
      }
    }
    describe_brokers(call, response);
    if (request.include_cluster_operations) {
      const auth::Resource cluster = auth::Resource::kafka_cluster();
      response.cluster_operations =
          call.allows(auth::Operation::kDescribe, cluster) ? call.authorized_operations(cluster) : 0;
    }
    co_return response;
  }

 private:
  struct Creations {
    async::Deadline deadline;
    size_t count = 0;
  };

  Task<Result<Topic>> create(const KafkaCall& call, const std::string& name, Creations& creations) {
    const Error pending = kafka::error(kafka::Code::kLeaderNotAvailable, "topic {} is being created", name);
    const Status is_new = check_new_topic(call, name);
    // The name is that of a table on which the session has no right.
    if (is_new.code() == kafka::embed(kafka::Code::kTopicAlreadyExists))
      co_return Error{kafka::embed(kafka::Code::kTopicAuthorizationFailed), is_new.error().message};
    if (!is_new.ok()) co_return is_new.error();
    if (++creations.count > kMaxCreationsPerRequest || creations.deadline.passed(call.services().loop()))
      co_return pending;
    const Status created = co_await create_topic_on_first_use(call, name, creations.deadline);
    if (Result<Topic> topic = call.topic(name); topic.ok()) co_return topic;
    if (created.ok() || created.code() == ErrorCode::kTableAlreadyExist) co_return pending;
    if (failed_.open(call.services().loop().now().ns)) {
      log_warn("kafka", "failed to create a topic topic={} peer={} suppressed={} error=\"{}\"", name,
               call.context.connection->peer, failed_.held_back(), created.error().message);
    }
    if (is_retriable(created.code()) || created.code() == ErrorCode::kNotCoordinatorLeader) co_return pending;
    co_return created.error();
  }

  // The response has no field for the reason, so the server log has it.
  MetadataResponse::Topic refuse(const KafkaCall& call, const std::string& name, const Error& reason) {
    const kafka::Code code = kafka::code_of(reason);
    if (code == kafka::Code::kInvalidTopic && invalid_.open(call.services().loop().now().ns)) {
      log_warn("kafka", "refused a topic peer={} suppressed={} error=\"{}\"", call.context.connection->peer,
               invalid_.held_back(), reason.message);
    }
    return {.error = code, .name = name};
  }

  LogGate failed_;
  LogGate invalid_;
};

}  // namespace

void serve_kafka_metadata(KafkaShard& shard) {
  shard.dispatcher.on<MetadataRequest>(
      [handler = std::make_shared<MetadataHandler>()](KafkaCall call, MetadataRequest request) {
        return handler->serve(std::move(call), std::move(request));
      });
}

}  // namespace strom::server
