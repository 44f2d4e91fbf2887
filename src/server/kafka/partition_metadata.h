// What Metadata and DescribeTopicPartitions share. Lives on: the connection's shard.
#pragma once

#include "kafka/messages/metadata.h"
#include "server/kafka/kafka_call.h"

namespace strom::server {

// Fails if this server's metadata cache is empty or may be outdated. The error must close the connection.
async::Task<Status> check_metadata_is_current(const KafkaCall& call);

// `topic` was resolved since the last wait.
kafka::MetadataResponse::Partition describe_partition(const KafkaCall& call, const Topic& topic,
                                                      int32_t index);

}  // namespace strom::server
