// The resources of DescribeConfigs other than topics: brokers, their loggers, groups and client metrics.
// Their settings show server options under Kafka's names, and are read-only. Lives on: the connection's
// shard.
#pragma once

#include "kafka/messages/configs.h"
#include "server/kafka/topic_admin.h"

namespace strom::server {

// Checks the permission, and returns all settings with their documentation and without synonyms.
// INVALID_REQUEST for an unknown type of resource, or another broker.
Result<std::vector<kafka::DescribeConfigsResponse::Config>> describe_server_settings(
    const KafkaCall& call, const kafka::DescribeConfigsRequest::Resource& resource,
    const KafkaDefaults& defaults);

}  // namespace strom::server
