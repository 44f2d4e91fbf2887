// DescribeConfigs: the settings in effect for topics, and those of server_settings.h.
#include <algorithm>
#include <set>

#include "kafka/messages/configs.h"
#include "model/mirror.h"
#include "rpc/yield.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/requests.h"
#include "server/kafka/server_settings.h"
#include "server/kafka/topic_admin.h"

namespace strom::server {

using async::Task;
using kafka::DescribeConfigsRequest;
using kafka::DescribeConfigsResponse;
using kafka::DescribedSetting;

namespace {

std::string documentation_of(const kafka::Setting& setting) {
  if (setting.is_inert())
    return "The setting is stored and described, but does not change how Strom behaves.";
  return fmt::format("The table option {}.", setting.property());
}

// Its synonyms are the values that it overrides.
DescribeConfigsResponse::Config config_entry(DescribedSetting described,
                                             const kafka::BrokerSettings& broker) {
  const kafka::Setting& setting = *kafka::find_topic_setting(described.name);
  DescribeConfigsResponse::Config config{
      .name = std::string(described.name),
      .value = std::move(described.value),
      .read_only = described.read_only,
      .is_default = !described.overridden,
      .source = described.overridden ? kafka::kTopicConfigSource : kafka::kDefaultConfigSource,
      .type = static_cast<int8_t>(described.type),
      .documentation = described.note.empty() ? documentation_of(setting) : std::move(described.note)};
  if (described.overridden && setting.kind != kafka::Setting::Kind::kTableOption)
    config.synonyms.push_back({config.name, setting.default_value(broker), kafka::kDefaultConfigSource});
  return config;
}

Result<std::vector<DescribeConfigsResponse::Config>> describe_resource_settings(
    const KafkaCall& call, const DescribeConfigsRequest::Resource& resource, const KafkaDefaults& defaults) {
  if (resource.type != kafka::kTopicResource) return describe_server_settings(call, resource, defaults);
  const Topic topic = STROM_TRY(call.topic(resource.name));
  const model::TableDescriptor properties{.properties = topic.table->properties,
                                          .custom_properties = topic.table->custom_properties};
  std::vector<DescribeConfigsResponse::Config> configs;
  for (DescribedSetting& setting : kafka::describe_settings(properties, defaults.broker)) {
    setting.read_only = setting.read_only || topic.is_table();
    configs.push_back(config_entry(std::move(setting), defaults.broker));
  }
  if (const std::string* mark = topic.table->properties.find(model::kMirrorKey)) {
    configs.push_back({.name = std::string(model::kMirrorKey),
                       .value = *mark,
                       .read_only = true,
                       .source = kafka::kDefaultConfigSource,
                       .type = static_cast<int8_t>(kafka::ConfigType::kString)});
  }
  return configs;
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
    for (DescribeConfigsResponse::Config& config : *settings) {
      if (resource.keys && !resource.keys->empty() && std::ranges::count(*resource.keys, config.name) == 0)
        continue;
      config.synonyms.insert(config.synonyms.begin(),
                             DescribeConfigsResponse::Synonym{config.name, config.value, config.source});
      if (!request.include_synonyms) config.synonyms.clear();
      if (!request.include_documentation) config.documentation.reset();
      entry.configs.push_back(std::move(config));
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
