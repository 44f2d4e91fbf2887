// Creates a topic through the coordinator, for CreateTopics and on first use. Lives on: the connection's
// shard.
#pragma once

#include "model/topic.h"
#include "server/kafka/kafka_call.h"

namespace strom::server {

// Checks that the session may create the topic, which needs CREATE on kafka.database, and that its name is
// free. TOPIC_AUTHORIZATION_FAILED, INVALID_TOPIC, TOPIC_ALREADY_EXISTS.
Status check_new_topic(const KafkaCall& call, std::string_view name);

// Creates the topic of a descriptor that started as model::topic_descriptor(), and its database if that is
// missing. The outcome is audited. Errors: those of check_new_topic(), of CREATE_TABLE and of rpc::Channel.
// kUnsupportedVersion if a server runs a release without topics.
async::Task<Status> create_topic(KafkaCall call, model::TableDescriptor descriptor, async::Deadline deadline);

}  // namespace strom::server
