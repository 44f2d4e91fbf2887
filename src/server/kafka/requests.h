// Registers the handlers of Kafka's requests with a shard: one function per request, each in a file of its
// own. The functions that lifecycle.cc calls decide what ApiVersions advertises.
#pragma once

namespace strom::server {

class KafkaShard;

// Data.
void serve_kafka_api_versions(KafkaShard& shard);
void serve_kafka_metadata(KafkaShard& shard);
void serve_kafka_produce(KafkaShard& shard);
void serve_kafka_fetch(KafkaShard& shard);
void serve_kafka_list_offsets(KafkaShard& shard);
void serve_kafka_offset_for_leader_epoch(KafkaShard& shard);
void serve_kafka_describe_topic_partitions(KafkaShard& shard);
void serve_kafka_init_producer_id(KafkaShard& shard);

// Consumer groups.
void serve_kafka_find_coordinator(KafkaShard& shard);
void serve_kafka_join_group(KafkaShard& shard);
void serve_kafka_sync_group(KafkaShard& shard);
void serve_kafka_heartbeat(KafkaShard& shard);
void serve_kafka_leave_group(KafkaShard& shard);
void serve_kafka_offset_commit(KafkaShard& shard);
void serve_kafka_offset_fetch(KafkaShard& shard);
void serve_kafka_offset_delete(KafkaShard& shard);
void serve_kafka_describe_groups(KafkaShard& shard);
void serve_kafka_list_groups(KafkaShard& shard);
void serve_kafka_delete_groups(KafkaShard& shard);
void serve_kafka_consumer_group_heartbeat(KafkaShard& shard);
void serve_kafka_consumer_group_describe(KafkaShard& shard);
void serve_kafka_txn_offset_commit(KafkaShard& shard);
// Calls all of these.
void serve_kafka_groups(KafkaShard& shard);

// Transactions.
void serve_kafka_add_to_txn(KafkaShard& shard);
void serve_kafka_end_txn(KafkaShard& shard);
void serve_kafka_describe_transactions(KafkaShard& shard);
void serve_kafka_describe_producers(KafkaShard& shard);
void serve_kafka_write_txn_markers(KafkaShard& shard);
// Calls all of these.
void serve_kafka_transactions(KafkaShard& shard);

// Logins and administration.
void serve_kafka_logins(KafkaShard& shard);
void serve_kafka_create_topics(KafkaShard& shard);
void serve_kafka_delete_topics(KafkaShard& shard);
void serve_kafka_create_partitions(KafkaShard& shard);
void serve_kafka_delete_records(KafkaShard& shard);
void serve_kafka_describe_configs(KafkaShard& shard);
void serve_kafka_alter_configs(KafkaShard& shard);
void serve_kafka_describe_cluster(KafkaShard& shard);
void serve_kafka_acls(KafkaShard& shard);
void serve_kafka_scram_credentials(KafkaShard& shard);
void serve_kafka_client_quotas(KafkaShard& shard);
void serve_kafka_replica_placement(KafkaShard& shard);
void serve_kafka_list_config_resources(KafkaShard& shard);
void serve_kafka_refused_requests(KafkaShard& shard);

}  // namespace strom::server
