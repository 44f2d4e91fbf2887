// The permission that each Kafka request needs. The dispatcher accepts no handler for a request without a
// rule, and KafkaCall applies the rule to each resource that the request names. Constants; any thread.
#pragma once

#include "auth/acl.h"
#include "kafka/api.h"

namespace strom::server {

struct KafkaRule {
  enum class Subject : uint8_t {
    kNothing,          // the request is part of the handshake, only lists the brokers, or is always refused
    kTopic,            // each topic that it names
    kGroup,            // each consumer group that it names
    kTransactionalId,  // each transactional ID that it names
    kAnyTopic,         // at least one topic or table, or IDEMPOTENT_WRITE on Kafka's cluster
    kCluster,          // Kafka's cluster
  };
  kafka::ApiKey key;
  Subject subject;
  auth::Operation operation;  // as in Kafka, whose DELETE is kDrop
};

// Returns null if the request has no rule.
const KafkaRule* find_kafka_rule(kafka::ApiKey key);

}  // namespace strom::server
