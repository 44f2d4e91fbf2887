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

Task<Status> delete_topic(const KafkaCall& call, const std::string& name) {
  const Topic topic = STROM_CO_TRY(topic_to_change(call, name));
  proto::DropTableRequest request;
  write(topic.table->path, *request.mutable_table_path());
  request.set_ignore_if_not_exists(false);
  const auto dropped = co_await rpc::call<rpc::ApiKey::kDropTable>(call.shard.coordinator(),
                                                                   std::move(request), call.context.deadline);
  Status outcome = dropped.ok() ? Status() : Status(dropped.error());
  call.audit({{"topic", name}, {"table", topic.table->path.to_string()}}, outcome);
  co_return outcome;
}

Task<Result<kafka::DeleteTopicsResponse>> handle_delete_topics(KafkaCall call,
                                                               kafka::DeleteTopicsRequest request) {
  STROM_CO_TRY(co_await begin_admin_request(call, request.topics.size()));
  kafka::DeleteTopicsResponse response;
  for (const std::string& name : request.topics) {
    const Status outcome = co_await delete_topic(call, name);
    response.topics.push_back({.name = name});
    set_admin_outcome(response.topics.back(), outcome);
  }
  co_return response;
}

}  // namespace

void serve_kafka_delete_topics(KafkaShard& shard) {
  shard.dispatcher.on<kafka::DeleteTopicsRequest>(handle_delete_topics);
}

}  // namespace strom::server
