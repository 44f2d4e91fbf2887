// DeleteTopics drops each topic's table. Its lake table stays, as after DROP_TABLE.
#include "kafka/messages/delete_topics.h"

#include "rpc/proto/table.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/requests.h"
#include "server/kafka/topic_admin.h"

namespace strom::server {

using async::Task;

namespace {

// Names the topic in `entry`, if the session may know it.
Result<Topic> topic_to_delete(const KafkaCall& call, kafka::DeleteTopicsResponse::Topic& entry) {
  if (entry.name.has_value() == (entry.id != kafka::kNoTopicId))
    return kafka::error(kafka::Code::kInvalidRequest, "expected either a topic's name or its ID");
  if (!entry.name) {
    const Topic found = STROM_TRY(call.shard.topics.resolve_id(entry.id));
    if (!call.topic(found.name, auth::Operation::kDescribe).ok())
      return kafka::error(kafka::Code::kTopicAuthorizationFailed, "not authorized to describe this topic");
    entry.name = found.name;
  }
  return topic_to_change(call, entry.name.value_or(""));
}

Task<Status> delete_topic(const KafkaCall& call, kafka::DeleteTopicsResponse::Topic& entry) {
  const bool is_by_id = !entry.name;
  const Topic topic = STROM_CO_TRY(topic_to_delete(call, entry));
  entry.id = topic.id;
  proto::DropTableRequest request;
  write(topic.table->path, *request.mutable_table_path());
  request.set_ignore_if_not_exists(false);
  if (is_by_id) request.set_table_id(topic.table->table_id.value);
  const auto dropped = co_await rpc::call<rpc::ApiKey::kDropTable>(call.shard.coordinator(),
                                                                   std::move(request), call.context.deadline);
  Status outcome = dropped.ok() ? Status() : Status(dropped.error());
  call.audit({{"topic", topic.name}, {"table", topic.table->path.to_string()}}, outcome);
  if (is_by_id && outcome.code() == ErrorCode::kTableNotExist)
    co_return Error{kafka::embed(kafka::Code::kUnknownTopicId), outcome.error().message};
  co_return outcome;
}

Task<Result<kafka::DeleteTopicsResponse>> handle_delete_topics(KafkaCall call,
                                                               kafka::DeleteTopicsRequest request) {
  for (std::string& name : request.topics) request.targets.push_back({std::move(name)});
  STROM_CO_TRY(co_await begin_admin_request(call, request.targets.size()));
  kafka::DeleteTopicsResponse response;
  for (const kafka::DeleteTopicsRequest::Target& target : request.targets) {
    kafka::DeleteTopicsResponse::Topic entry{.name = target.name, .id = target.id};
    const Status outcome = co_await delete_topic(call, entry);
    set_admin_outcome(entry, outcome);
    response.topics.push_back(std::move(entry));
  }
  co_return response;
}

}  // namespace

void serve_kafka_delete_topics(KafkaShard& shard) {
  shard.dispatcher.on<kafka::DeleteTopicsRequest>(handle_delete_topics);
}

}  // namespace strom::server
