#include "server/kafka/topic_admin.h"

#include <fmt/ranges.h>

#include "base/logging.h"
#include "coordinator/validation.h"
#include "server/kafka/kafka_shard.h"
#include "server/metadata/dynamic_options.h"
#include "server/storage/stored_logs.h"

namespace strom::server {

namespace {

Result<KafkaDefaults> current_kafka_defaults(Home& home) {
  const Options& options = home.options->current();
  return KafkaDefaults{.broker = {.segment_bytes = options.get(option::kLogSegmentFileSize).bytes,
                                  .index_bytes = options.get(option::kLogIndexFileSize).bytes,
                                  .index_interval_bytes = options.get(option::kLogIndexIntervalSize).bytes,
                                  .flush_messages = options.get(option::kLogFlushIntervalMessages),
                                  .min_in_sync = options.get(option::kMinInSyncReplicas),
                                  .syncs_before_ack = options.get(option::kSyncBeforeAck),
                                  .uploads_segments = uploads_log_segments(options)},
                       .partitions = options.get(option::kDefaultBucketNumber),
                       .replication_factor = options.get(option::kDefaultReplicationFactor),
                       .max_partitions = options.get(option::kMaxBucketNum)};
}

}  // namespace

async::Task<Result<KafkaDefaults>> begin_admin_request(const KafkaCall& call, size_t resources) {
  if (resources > kMaxKafkaAdminResources) {
    co_return kafka::error(kafka::Code::kInvalidRequest,
                           "the Kafka {} request names {} resources, the limit is {}; split it",
                           kafka::api_of(call.header.key).name, resources, kMaxKafkaAdminResources);
  }
  if (!call.services().tablet().has_roles)
    co_return make_error(ErrorCode::kNetwork, "this server has not received the cluster's metadata yet");
  co_return co_await call.services().home([](Home& home) { return current_kafka_defaults(home); });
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
