#include "server/kafka/partition_errors.h"

#include "base/display_text.h"
#include "base/logging.h"
#include "server/kafka/kafka_shard.h"

namespace strom::server {

PartitionErrors::PartitionErrors(KafkaShard& shard, kafka::ApiKey key, int16_t storage_error_version)
    : storage_error_version_(storage_error_version),
      count_(shard.metrics.child("kafka", {{"request", fmt::format("kafka{}", kafka::api_of(key).name)}})
                 .counter("partitionErrors",
                          "Number of partitions for which a Kafka request returned an error.")) {}

kafka::Code PartitionErrors::report(const KafkaCall& call, std::string_view topic, int32_t partition,
                                    const Error& error) {
  using enum kafka::Code;
  kafka::Code code = kafka::code_of(error);
  // The Java consumer fails on this code in a fetch response, instead of retrying.
  if (code == kRequestTimedOut && call.header.key == kafka::ApiKey::kFetch) code = kStorageError;
  count_.add();
  // These are part of a failover or of a client's normal work, and denials are in the audit log.
  const bool is_routine = code == kNotLeaderOrFollower || code == kUnknownTopicOrPartition ||
                          code == kOffsetOutOfRange || code == kTopicAuthorizationFailed ||
                          code == kFencedLeaderEpoch || code == kUnknownLeaderEpoch;
  if (!is_routine && logged_.open(call.services().loop().now().ns)) {
    log_warn("kafka",
             "request failed api={} topic={} partition={} peer={} code={} suppressed={} error=\"{}\"",
             kafka::api_of(call.header.key).name, excerpt(topic, 256), partition,
             call.context.connection->peer, static_cast<int16_t>(code), logged_.held_back(), error.message);
  }
  return code == kStorageError && call.header.version < storage_error_version_ ? kNotLeaderOrFollower : code;
}

}  // namespace strom::server
