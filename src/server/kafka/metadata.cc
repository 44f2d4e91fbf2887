// Metadata: the tablet servers on the client's listener, and topics with their leaders, from the shard's
// metadata cache. A topic is created on first use.
#include "kafka/messages/metadata.h"

#include <set>

#include "base/log_gate.h"
#include "base/logging.h"
#include "server/cluster/identity.h"
#include "server/kafka/cut_off.h"
#include "server/kafka/kafka_shard.h"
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

MetadataResponse::Partition describe_partition(const KafkaCall& call, const MetadataCache::Buckets& buckets,
                                               int32_t index) {
  MetadataResponse::Partition partition{.error = kafka::Code::kLeaderNotAvailable, .index = index};
  const auto found = buckets.find(model::BucketId(index));
  if (found == buckets.end()) return partition;
  const BucketMetadata& bucket = found->second;
  if (bucket.leader && call.shard.broker(*bucket.leader, call.listener()) != nullptr) {
    partition.error = kafka::Code::kNone;
    partition.leader = bucket.leader->value;
  }
  for (const model::ServerId replica : bucket.replicas) {
    partition.replicas.push_back(replica.value);
    if (!call.services().metadata().servers().contains(replica))
      partition.offline_replicas.push_back(replica.value);
  }
  for (const model::ServerId replica : bucket.isr) partition.isr.push_back(replica.value);
  return partition;
}

MetadataResponse::Topic describe_topic(const KafkaCall& call, const Topic& topic) {
  MetadataResponse::Topic described{.name = topic.name};
  const MetadataCache::Buckets& buckets = call.services().metadata().find(topic.table->table_id)->buckets;
  for (int32_t index = 0; index < topic.table->bucket_count; ++index)
    described.partitions.push_back(describe_partition(call, buckets, index));
  return described;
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
    // An empty cache would tell clients that their topics were deleted.
    if (!call.services().tablet().has_roles)
      co_return make_error(ErrorCode::kNetwork, "this server has not received the cluster's metadata yet");
    if (call.services().tablet().has_stale_metadata) co_return stale_metadata();
    if (!(co_await call.services().home(check_not_cut_off)).ok()) co_return stale_metadata();
    MetadataResponse response;
    if (!request.topics || (request.topics->empty() && call.header.version == 0)) {
      for (const Topic& topic : call.topics(call.rule.operation))
        response.topics.push_back(describe_topic(call, topic));
    } else {
      const bool may_create =
          request.allow_creation && call.shard.options.get(option::kKafkaAutoCreateTopics);
      std::set<std::string> names;
      for (MetadataRequest::Topic& topic : *request.topics) names.insert(std::move(topic.name).value_or(""));
      Creations creations{.deadline =
                              call.context.deadline.earlier(call.services().loop().now() + kCreationTimeout)};
      for (const std::string& name : names) {
        Result<Topic> topic = call.topic(name);
        if (may_create && topic.code() == kafka::embed(kafka::Code::kUnknownTopicOrPartition))
          topic = co_await create(call, name, creations);
        response.topics.push_back(topic.ok() ? describe_topic(call, *topic)
                                             : refuse(call, name, topic.error()));
      }
    }
    describe_brokers(call, response);
    co_return response;
  }

 private:
  struct Creations {
    async::Deadline deadline;
    size_t count = 0;
  };

  Task<Result<Topic>> create(const KafkaCall& call, const std::string& name, Creations& creations) {
    const Error pending = kafka::error(kafka::Code::kLeaderNotAvailable, "topic {} is being created", name);
    STROM_CO_TRY(check_new_topic(call, name));
    if (++creations.count > kMaxCreationsPerRequest || creations.deadline.passed(call.services().loop()))
      co_return pending;
    const Status created = co_await create_topic(call, model::topic_descriptor(name), creations.deadline);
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
