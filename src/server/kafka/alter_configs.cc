// AlterConfigs, which replaces all settings of a topic, and IncrementalAlterConfigs, which changes some. The
// changes of one topic take effect together.
#include <fmt/ranges.h>

#include "kafka/messages/configs.h"
#include "rpc/yield.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/requests.h"
#include "server/kafka/topic_admin.h"

namespace strom::server {

using async::Task;

namespace {

struct TopicAlteration {
  int8_t resource_type = 0;
  std::string name;
  std::vector<kafka::ConfigChange> changes;
  bool validate_only = false;
};

Task<Status> alter_topic(const KafkaCall& call, TopicAlteration alteration, const KafkaDefaults& defaults) {
  if (alteration.resource_type != kafka::kTopicResource) {
    co_return kafka::error(
        kafka::Code::kInvalidRequest,
        "only the settings of topics can be altered; change server options with `strom cluster config`");
  }
  const Topic topic = STROM_CO_TRY(topic_to_change(call, alteration.name));
  model::TableDescriptor descriptor = topic.table->descriptor();
  const kafka::PropertyChanges changes =
      STROM_CO_TRY(kafka::translate_changes(descriptor, alteration.changes, defaults.broker));
  if (alteration.validate_only) {
    changes.apply_to(descriptor);
    co_return validate_topic_descriptor(std::move(descriptor), defaults);
  }
  Status outcome = co_await alter_topic_table(call.shard, topic.table->path, changes, call.context.deadline);
  std::vector<std::string> keys = changes.reset;
  for (const auto& [key, value] : changes.set) keys.push_back(key);
  call.audit({{"topic", topic.name}, {"keys", fmt::to_string(fmt::join(keys, ","))}}, outcome);
  if (outcome.ok()) report_settings_without_effect(call, topic.name, changes);
  co_return outcome;
}

template <class Request>
Task<Result<kafka::AlterConfigsResponse>> handle_alter_configs(KafkaCall call, Request request) {
  const KafkaDefaults defaults = STROM_CO_TRY(co_await begin_admin_request(call, request.resources.size()));
  kafka::AlterConfigsResponse response;
  for (auto& resource : request.resources) {
    TopicAlteration alteration{resource.type, resource.name, {}, request.validate_only};
    if (Request::kKey == kafka::ApiKey::kAlterConfigs) alteration.changes = kafka::delete_all_settings();
    for (auto& change : resource.changes) {
      alteration.changes.push_back({std::move(change.name), std::move(change.value),
                                    kafka::ConfigChange::Operation{change.operation}});
    }
    const Status outcome = co_await alter_topic(call, std::move(alteration), defaults);
    response.resources.push_back({.type = resource.type, .name = std::move(resource.name)});
    set_admin_outcome(response.resources.back(), outcome);
    co_await rpc::Yield{call.services().loop()};
  }
  co_return response;
}

}  // namespace

void serve_kafka_alter_configs(KafkaShard& shard) {
  shard.dispatcher.on<kafka::AlterConfigsRequest>(handle_alter_configs<kafka::AlterConfigsRequest>);
  shard.dispatcher.on<kafka::IncrementalAlterConfigsRequest>(
      handle_alter_configs<kafka::IncrementalAlterConfigsRequest>);
}

}  // namespace strom::server
