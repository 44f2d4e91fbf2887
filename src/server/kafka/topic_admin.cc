#include "server/kafka/topic_admin.h"

#include <set>

#include <fmt/ranges.h>

#include "base/logging.h"
#include "coordinator/validation.h"
#include "model/topic.h"
#include "rpc/proto/table.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/kafka/kafka_shard.h"
#include "server/metadata/dynamic_options.h"
#include "server/storage/stored_logs.h"

namespace strom::server {

namespace {

Result<KafkaDefaults> kafka_defaults_of(const Options& options) {
  auto topic_defaults = STROM_TRY(kafka::parse_topic_defaults(options.get(option::kKafkaTopicDefaults)));
  return KafkaDefaults{.broker = {.segment_bytes = options.get(option::kLogSegmentFileSize).bytes,
                                  .index_bytes = options.get(option::kLogIndexFileSize).bytes,
                                  .index_interval_bytes = options.get(option::kLogIndexIntervalSize).bytes,
                                  .flush_messages = options.get(option::kLogFlushIntervalMessages),
                                  .min_in_sync = options.get(option::kMinInSyncReplicas),
                                  .syncs_before_ack = options.get(option::kSyncBeforeAck),
                                  .uploads_segments = uploads_log_segments(options),
                                  .topic_defaults = std::move(topic_defaults)},
                       .partitions = options.get(option::kDefaultBucketNumber),
                       .replication_factor = options.get(option::kDefaultReplicationFactor),
                       .max_partitions = options.get(option::kMaxBucketNum)};
}

Status check_default_topic(const Options& options) {
  const KafkaDefaults defaults = STROM_TRY(kafka_defaults_of(options));
  model::TableDescriptor descriptor = model::topic_descriptor("example");
  STROM_TRY(kafka::apply_new_settings(descriptor, {}, defaults.broker));
  // Only the settings are in question here.
  return validate_topic_descriptor(std::move(descriptor), {});
}

proto::AlterTableRequest alter_table_request(const model::TablePath& path,
                                             const kafka::PropertyChanges& changes) {
  proto::AlterTableRequest request;
  write(path, *request.mutable_table_path());
  request.set_ignore_if_not_exists(false);
  for (const auto& [key, value] : changes.set) {
    proto::PbAlterConfig& change = *request.add_config_changes();
    change.set_config_key(key);
    change.set_config_value(value);
    change.set_op_type(0);
  }
  for (const std::string& key : changes.reset) {
    proto::PbAlterConfig& change = *request.add_config_changes();
    change.set_config_key(key);
    change.set_op_type(1);
  }
  return request;
}

}  // namespace

Status check_topic_defaults(const Options& options) {
  if (options.get(option::kKafkaTopicDefaults).empty()) return {};
  const Status valid = check_default_topic(options);
  if (valid.ok()) return {};
  return make_error(ErrorCode::kInvalidConfig, "strom.kafka.topic-defaults: {}", valid.error().message);
}

Status check_replica_lists(const KafkaCall& call, const ReplicaLists& lists, size_t factor,
                           bool validate_only) {
  for (const std::vector<int32_t>& brokers : lists) {
    const std::set<int32_t> distinct(brokers.begin(), brokers.end());
    if (brokers.empty() || brokers.size() != factor || distinct.size() != factor) {
      return kafka::error(
          kafka::Code::kInvalidReplicaAssignment,
          "a partition is assigned {} brokers, of which {} differ; expected {} different ones",
          brokers.size(), distinct.size(), std::max<size_t>(factor, 1));
    }
    for (const int32_t broker : brokers) {
      if (validate_only && !call.services().metadata().servers().contains(model::ServerId(broker)))
        return kafka::error(kafka::Code::kInvalidReplicaAssignment, "broker {} not found", broker);
    }
  }
  return {};
}

Error as_assignment_error(Error error) {
  if (error.code == ErrorCode::kInvalidReplicationFactor)
    error.code = kafka::embed(kafka::Code::kInvalidReplicaAssignment);
  return error;
}

async::Task<Status> alter_topic_table(KafkaShard& shard, model::TablePath table,
                                      kafka::PropertyChanges changes, async::Deadline deadline) {
  auto altered = co_await rpc::call<rpc::ApiKey::kAlterTable>(shard.coordinator(),
                                                              alter_table_request(table, changes), deadline);
  // A coordinator of an earlier release knows no timestamp options, and so has none to reset.
  const bool is_refused =
      altered.code() == ErrorCode::kInvalidConfig || altered.code() == ErrorCode::kInvalidAlterTable;
  const MetadataCache::Table* known = shard.services.metadata().find(table);
  const auto is_absent = [known](const std::string& key) {
    return model::is_timestamp_option(key) && known != nullptr && !known->info->properties.contains(key);
  };
  if (is_refused && std::erase_if(changes.reset, is_absent) > 0) {
    altered = co_await rpc::call<rpc::ApiKey::kAlterTable>(shard.coordinator(),
                                                           alter_table_request(table, changes), deadline);
  }
  if (!altered.ok()) co_return std::move(altered).error();
  co_return Status();
}

async::Task<Result<KafkaDefaults>> begin_admin_request(const KafkaCall& call, size_t resources) {
  if (resources > kMaxKafkaAdminResources) {
    co_return kafka::error(kafka::Code::kInvalidRequest,
                           "the Kafka {} request names {} resources, the limit is {}; split it",
                           kafka::api_of(call.header.key).name, resources, kMaxKafkaAdminResources);
  }
  if (!call.services().tablet().has_roles)
    co_return make_error(ErrorCode::kNetwork, "this server has not received the cluster's metadata yet");
  co_return co_await call.services().home(
      [](Home& home) { return kafka_defaults_of(home.options->current()); });
}

Result<Topic> topic_to_change(const KafkaCall& call, std::string_view name) {
  Topic topic = STROM_TRY(call.topic(name));
  if (topic.is_table()) {
    return kafka::error(kafka::Code::kPolicyViolation,
                        "{} is a table, which Kafka clients can only read; change it with `strom table`",
                        name);
  }
  if (call.context.deadline.passed(call.services().loop()) || call.context.deadline.stopped())
    return kafka::error(kafka::Code::kRequestTimedOut, "the request timed out before it reached topic {}",
                        name);
  return topic;
}

Status validate_topic_descriptor(model::TableDescriptor descriptor, const KafkaDefaults& defaults) {
  descriptor = STROM_TRY(coordinator::apply_system_defaults(
      std::move(descriptor), {defaults.partitions, defaults.replication_factor}));
  return coordinator::validate_table(descriptor, {.max_buckets = defaults.max_partitions});
}

void report_settings_without_effect(const KafkaCall& call, std::string_view topic,
                                    const kafka::PropertyChanges& changes) {
  if (changes.without_effect.empty()) return;
  log_warn("kafka", "topic settings have no effect topic={} settings={} peer={}", topic,
           fmt::to_string(fmt::join(changes.without_effect, ",")), call.context.connection->peer);
}

kafka::Code admin_code_of(const Error& error) {
  return error.code == ErrorCode::kNetwork ? kafka::Code::kNotController : kafka::code_of(error);
}

}  // namespace strom::server
