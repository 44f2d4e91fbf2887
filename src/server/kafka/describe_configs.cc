// DescribeConfigs: the settings in effect for topics, and those of a broker that clients and tools look for.
#include <algorithm>
#include <set>

#include "kafka/messages/configs.h"
#include "rpc/yield.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/requests.h"
#include "server/kafka/topic_admin.h"

namespace strom::server {

using async::Task;
using kafka::DescribeConfigsRequest;
using kafka::DescribeConfigsResponse;
using kafka::DescribedSetting;

namespace {

std::vector<DescribedSetting> describe_broker_settings(const KafkaCall& call, const KafkaDefaults& defaults) {
  using enum kafka::ConfigType;
  const std::string id = fmt::to_string(call.services().facts().server.value);
  std::vector<DescribedSetting> settings = {
      {"auto.create.topics.enable", fmt::to_string(call.shard.options.get(option::kKafkaAutoCreateTopics)),
       kBoolean},
      {"broker.id", id, kInt},
      {"default.replication.factor", fmt::to_string(defaults.replication_factor), kInt},
      {"delete.topic.enable", "true", kBoolean},
      {"node.id", id, kInt},
      {"num.partitions", fmt::to_string(defaults.partitions), kInt}};
  for (const auto& [name, of_topic] : {std::pair{"compression.type", "compression.type"},
                                       {"log.cleanup.policy", "cleanup.policy"},
                                       {"log.message.timestamp.type", "message.timestamp.type"},
                                       {"log.retention.bytes", "retention.bytes"},
                                       {"log.retention.ms", "retention.ms"},
                                       {"log.segment.bytes", "segment.bytes"},
                                       {"message.max.bytes", "max.message.bytes"},
                                       {"min.insync.replicas", "min.insync.replicas"}}) {
    const kafka::Setting& setting = *kafka::find_topic_setting(of_topic);
    settings.push_back({name, setting.default_value(defaults.broker), setting.type});
  }
  for (DescribedSetting& setting : settings) setting.read_only = true;
  return settings;
}

Result<std::vector<DescribedSetting>> describe_resource_settings(
    const KafkaCall& call, const DescribeConfigsRequest::Resource& resource, const KafkaDefaults& defaults) {
  if (resource.type == kafka::kTopicResource) {
    const Topic topic = STROM_TRY(call.topic(resource.name));
    const model::TableDescriptor properties{.properties = topic.table->properties,
                                            .custom_properties = topic.table->custom_properties};
    std::vector<DescribedSetting> settings = kafka::describe_settings(properties, defaults.broker);
    for (DescribedSetting& setting : settings) setting.read_only = setting.read_only || topic.is_table();
    return settings;
  }
  if (resource.type != kafka::kBrokerResource) {
    return kafka::error(kafka::Code::kInvalidRequest,
                        "resource type {} is not supported; valid values: 2 (topic), 4 (broker)",
                        static_cast<int>(resource.type));
  }
  STROM_TRY(call.authorize(auth::Operation::kDescribe, auth::Resource::cluster(),
                           kafka::Code::kClusterAuthorizationFailed));
  // The empty name asks for the dynamic defaults of all brokers, and Kafka clients cannot set any.
  if (resource.name.empty()) return std::vector<DescribedSetting>();
  if (const int32_t id = call.services().facts().server.value; resource.name != fmt::to_string(id))
    return kafka::error(kafka::Code::kInvalidRequest,
                        "this is broker {}; ask each broker for its own settings", id);
  return describe_broker_settings(call, defaults);
}

DescribeConfigsResponse::Config config_entry(DescribedSetting setting, int8_t default_source,
                                             bool with_synonyms) {
  DescribeConfigsResponse::Config config{
      .name = std::string(setting.name),
      .value = std::move(setting.value),
      .read_only = setting.read_only,
      .is_default = !setting.overridden,
      .source = setting.overridden ? kafka::kTopicConfigSource : default_source,
      .type = static_cast<int8_t>(setting.type)};
  if (with_synonyms) config.synonyms.push_back({config.name, config.value, config.source});
  return config;
}

Task<Result<DescribeConfigsResponse>> handle_describe_configs(KafkaCall call,
                                                              DescribeConfigsRequest request) {
  const KafkaDefaults defaults = STROM_CO_TRY(co_await begin_admin_request(call, request.resources.size()));
  DescribeConfigsResponse response;
  // A resource is described once, so that a small request cannot ask for a huge response.
  std::set<std::pair<int8_t, std::string_view>> seen;
  for (const DescribeConfigsRequest::Resource& resource : request.resources) {
    if (!seen.emplace(resource.type, resource.name).second) continue;
    DescribeConfigsResponse::Resource& entry = response.resources.emplace_back();
    entry.type = resource.type;
    entry.name = resource.name;
    auto settings = describe_resource_settings(call, resource, defaults);
    if (!settings.ok()) {
      set_admin_outcome(entry, settings.error());
      continue;
    }
    const int8_t source =
        resource.type == kafka::kBrokerResource ? kafka::kBrokerConfigSource : kafka::kDefaultConfigSource;
    for (DescribedSetting& setting : *settings) {
      if (!resource.keys || resource.keys->empty() || std::ranges::count(*resource.keys, setting.name) > 0)
        entry.configs.push_back(config_entry(std::move(setting), source, request.include_synonyms));
    }
    co_await rpc::Yield{call.services().loop()};
  }
  co_return response;
}

}  // namespace

void serve_kafka_describe_configs(KafkaShard& shard) {
  shard.dispatcher.on<DescribeConfigsRequest>(handle_describe_configs);
}

}  // namespace strom::server
