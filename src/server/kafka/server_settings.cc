// This file also serves ListConfigResources.
#include "server/kafka/server_settings.h"

#include <set>

#include <fmt/ranges.h>

#include "base/logging.h"
#include "kafka/messages/list_config_resources.h"
#include "log/log_directory.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/requests.h"

namespace strom::server {

using kafka::ConfigType;

namespace {

struct ServerSettings {
  int8_t source = kafka::kBrokerConfigSource;
  std::vector<kafka::DescribeConfigsResponse::Config> configs = {};

  template <class Value>
  // NOLINTNEXTLINE(performance-unnecessary-value-param): They are moved.
  void add(std::string name, const Value& value, ConfigType type, std::string documentation) {
    configs.push_back({.name = std::move(name),
                       .value = fmt::to_string(value),
                       .read_only = true,
                       .is_default = true,
                       .source = source,
                       .type = static_cast<int8_t>(type),
                       .documentation = std::move(documentation)});
  }
  void add_ms(std::string name, std::chrono::milliseconds value, std::string documentation) {
    add(std::move(name), std::min<int64_t>(value.count(), INT32_MAX), ConfigType::kInt,
        std::move(documentation));
  }
};

void add_consumer_settings(const Options& options, const std::string& prefix, ServerSettings& settings) {
  settings.add_ms(prefix + "consumer.heartbeat.interval.ms",
                  options.get(option::kGroupConsumerHeartbeatInterval),
                  "The server option strom.group.consumer-heartbeat-interval.");
  settings.add_ms(prefix + "consumer.session.timeout.ms", options.get(option::kGroupConsumerSessionTimeout),
                  "The server option strom.group.consumer-session-timeout.");
}

void add_coordinator_settings(const Options& options, ServerSettings& settings) {
  add_consumer_settings(options, "group.", settings);
  settings.add_ms("group.initial.rebalance.delay.ms", options.get(option::kGroupInitialRebalanceDelay),
                  "The server option strom.group.initial-rebalance-delay.");
  settings.add_ms("group.max.session.timeout.ms", options.get(option::kGroupMaxSessionTimeout),
                  "The server option strom.group.max-session-timeout.");
  settings.add_ms("group.min.session.timeout.ms", options.get(option::kGroupMinSessionTimeout),
                  "The server option strom.group.min-session-timeout.");
  settings.add("group.max.size", options.get(option::kGroupMaxMembers), ConfigType::kInt,
               "The server option strom.group.max-members.");
  settings.add("offsets.retention.minutes",
               std::chrono::ceil<std::chrono::minutes>(options.get(option::kGroupOffsetRetention)).count(),
               ConfigType::kInt, "The server option strom.group.offset-retention.");
  settings.add_ms("transaction.max.timeout.ms", options.get(option::kTransactionMaxTimeout),
                  "The server option strom.transaction.max-timeout.");
  settings.add_ms("transactional.id.expiration.ms", options.get(option::kTransactionIdRetention),
                  "The server option strom.transaction.id-retention.");
}

void add_broker_settings(const KafkaCall& call, const KafkaDefaults& defaults, ServerSettings& settings) {
  using enum ConfigType;
  const ServerFacts& facts = call.services().facts();
  for (const char* name : {"broker.id", "node.id"})
    settings.add(name, facts.server.value, kInt, "The tablet server's ID.");
  if (!facts.rack.empty())
    settings.add("broker.rack", facts.rack, kString, "The server option tablet-server.rack.");
  if (const model::Endpoint* endpoint = model::find_endpoint(facts.endpoints, call.listener()))
    settings.add("advertised.listeners", endpoint->to_string(), kList, "The address of this listener.");
  std::vector<std::string> directories;
  for (const auto& [directory, allowance] : call.services().tablet().disks)
    directories.push_back(directory->path());
  std::ranges::sort(directories);
  settings.add("log.dirs", fmt::join(directories, ","), kList, "The server's data directories.");
  settings.add("auto.create.topics.enable", call.shard.options.get(option::kKafkaAutoCreateTopics), kBoolean,
               "Whether a topic is created on first use.");
  settings.add("default.replication.factor", defaults.replication_factor, kInt,
               "The server option default.replication.factor.");
  settings.add("delete.topic.enable", true, kBoolean, "Topics can always be deleted.");
  settings.add("num.partitions", defaults.partitions, kInt, "The server option default.bucket.number.");
  for (const auto& [name, of_topic] : {std::pair{"compression.type", "compression.type"},
                                       {"log.cleanup.policy", "cleanup.policy"},
                                       {"log.message.timestamp.type", "message.timestamp.type"},
                                       {"log.retention.bytes", "retention.bytes"},
                                       {"log.retention.ms", "retention.ms"},
                                       {"log.segment.bytes", "segment.bytes"},
                                       {"message.max.bytes", "max.message.bytes"},
                                       {"min.insync.replicas", "min.insync.replicas"}}) {
    const kafka::Setting& setting = *kafka::find_topic_setting(of_topic);
    const std::string* configured = setting.configured_default(defaults.broker);
    settings.add(name, configured != nullptr ? *configured : setting.default_value(defaults.broker),
                 setting.type, fmt::format("The default of the topic setting {}.", of_topic));
  }
  add_coordinator_settings(call.shard.options, settings);
}

std::string_view logger_level_name() {
  if (log_enabled(LogLevel::kDebug)) return "DEBUG";
  if (log_enabled(LogLevel::kInfo)) return "INFO";
  return log_enabled(LogLevel::kWarn) ? "WARN" : "ERROR";
}

// Groups and client metrics have no settings of their own, so none is listed.
async::Task<Result<kafka::ListConfigResourcesResponse>> handle_list_config_resources(
    KafkaCall call, kafka::ListConfigResourcesRequest request) {
  using Response = kafka::ListConfigResourcesResponse;
  STROM_CO_TRY(co_await begin_admin_request(call, 0));
  if (const Status allowed = call.authorize_request(); !allowed.ok())
    co_return Response{.error = kafka::code_of(allowed.error())};
  Response response;
  if (call.header.version == 0) co_return response;
  const std::set<int8_t> known = {kafka::kTopicResource, kafka::kBrokerResource, kafka::kBrokerLoggerResource,
                                  kafka::kClientMetricsResource, kafka::kGroupResource};
  const std::set<int8_t> types =
      request.types.empty() ? known : std::set<int8_t>(request.types.begin(), request.types.end());
  if (!std::ranges::includes(known, types)) co_return Response{.error = kafka::Code::kUnsupportedVersion};
  for (const int8_t type : types) {
    if (type == kafka::kTopicResource) {
      for (const Topic& topic : call.shard.topics.list()) response.resources.push_back({topic.name, type});
    } else if (type == kafka::kBrokerResource || type == kafka::kBrokerLoggerResource) {
      for (const auto& [id, address] : call.services().metadata().servers())
        response.resources.push_back({fmt::to_string(id.value), type});
    }
  }
  co_return response;
}

}  // namespace

Result<std::vector<kafka::DescribeConfigsResponse::Config>> describe_server_settings(
    const KafkaCall& call, const kafka::DescribeConfigsRequest::Resource& resource,
    const KafkaDefaults& defaults) {
  constexpr int8_t kLoggerConfigSource = 6;
  ServerSettings settings;
  if (resource.type == kafka::kGroupResource) {
    STROM_TRY(call.authorize_group(resource.name, auth::Operation::kDescribeConfigs));
    if (resource.name.empty()) return kafka::error(kafka::Code::kInvalidRequest, "the group's name is empty");
    settings.source = kafka::kDefaultConfigSource;
    add_consumer_settings(call.shard.options, "", settings);
    return std::move(settings.configs);
  }
  if (resource.type != kafka::kBrokerResource && resource.type != kafka::kBrokerLoggerResource &&
      resource.type != kafka::kClientMetricsResource) {
    return kafka::error(kafka::Code::kInvalidRequest,
                        "resource type {} is not supported; valid values: 2 (topic), 4 (broker), 8 (broker "
                        "logger), 16 (client metrics), 32 (group)",
                        int{resource.type});
  }
  STROM_TRY(call.authorize_cluster(auth::Operation::kDescribeConfigs));
  // The empty name asks for the dynamic defaults of all brokers, and Kafka clients cannot set any.
  if (resource.type == kafka::kClientMetricsResource ||
      (resource.type == kafka::kBrokerResource && resource.name.empty()))
    return std::move(settings.configs);
  if (const int32_t id = call.services().facts().server.value; resource.name != fmt::to_string(id))
    return kafka::error(kafka::Code::kInvalidRequest,
                        "this is broker {}; ask each broker for its own settings", id);
  if (resource.type == kafka::kBrokerResource) {
    add_broker_settings(call, defaults, settings);
  } else {
    settings.source = kLoggerConfigSource;
    settings.add("root", logger_level_name(), ConfigType::kString, "The server option strom.logging.level.");
  }
  return std::move(settings.configs);
}

void serve_kafka_list_config_resources(KafkaShard& shard) {
  shard.dispatcher.on<kafka::ListConfigResourcesRequest>(handle_list_config_resources);
}

}  // namespace strom::server
