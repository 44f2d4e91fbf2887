#include "server/kafka_lifecycle.h"

#include "model/table_path.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/name_claims.h"
#include "server/kafka/requests.h"
#include "server/kafka/topic_admin.h"
#include "server/shard.h"

namespace strom::server {

void serve_kafka(Shard& shard, const Options& options, const MetricScope& metrics) {
  shard.kafka = std::make_shared<KafkaShard>(*shard.services, options, metrics, shard.dispatcher);
  KafkaShard& kafka = *shard.kafka;
  kafka.claims = std::make_shared<NameClaims>(kafka);
  serve_kafka_api_versions(kafka);
  serve_kafka_produce(kafka);
  serve_kafka_fetch(kafka);
  serve_kafka_list_offsets(kafka);
  serve_kafka_offset_for_leader_epoch(kafka);
  serve_kafka_describe_topic_partitions(kafka);
  serve_kafka_init_producer_id(kafka);
  serve_kafka_metadata(kafka);

  serve_kafka_logins(kafka);
  serve_kafka_create_topics(kafka);
  serve_kafka_delete_topics(kafka);
  serve_kafka_create_partitions(kafka);
  serve_kafka_delete_records(kafka);
  serve_kafka_describe_configs(kafka);
  serve_kafka_alter_configs(kafka);
  serve_kafka_describe_cluster(kafka);
  serve_kafka_acls(kafka);
  serve_kafka_scram_credentials(kafka);
  serve_kafka_client_quotas(kafka);
  serve_kafka_replica_placement(kafka);
  serve_kafka_list_config_resources(kafka);
  serve_kafka_refused_requests(kafka);
  serve_kafka_groups(kafka);
  serve_kafka_transactions(kafka);

  shard.tablet->shared.kafka = &kafka;
  shard.host->speak(kafka.dispatcher);
}

Status check_kafka_options(const Options& options) {
  const std::string& database = options.get(option::kKafkaDatabase);
  if (const Status valid = model::validate_database_name(database); !valid.ok())
    return make_error(ErrorCode::kInvalidConfig, "kafka.database: {}", valid.error().message);
  if (database == model::kSystemDatabase)
    return make_error(ErrorCode::kInvalidConfig, "kafka.database: {} is reserved for Strom's own tables",
                      database);
  STROM_TRY(check_topic_defaults(options));
  if (options.get(option::kGroupMinSessionTimeout) > options.get(option::kGroupMaxSessionTimeout)) {
    return make_error(ErrorCode::kInvalidConfig,
                      "strom.group.min-session-timeout must not exceed strom.group.max-session-timeout");
  }
  return {};
}

void request_kafka_stop(Shard& shard) {
  if (shard.kafka != nullptr) shard.kafka->scope.request_stop();
}

async::Task<void> stop_kafka(Shard& shard) {
  if (shard.kafka != nullptr) co_await shard.kafka->scope.stop();
}

}  // namespace strom::server
