// Creates a topic through the coordinator, for CreateTopics and on first use. Lives on: the connection's
// shard.
#pragma once

#include "model/topic.h"
#include "server/kafka/topic_admin.h"

namespace strom::server {

// Checks that the session may create the topic, and that its name is free, also of tables.
// TOPIC_AUTHORIZATION_FAILED, INVALID_TOPIC, TOPIC_ALREADY_EXISTS.
Status check_new_topic(const KafkaCall& call, std::string_view name);

// Creates the topic of a descriptor that started as model::topic_descriptor(), and its database if that is
// missing. Returns the table's ID, unless the coordinator runs an earlier release. The outcome is audited.
// Errors: those of check_new_topic(), of CREATE_TABLE and of rpc::Channel. kUnsupportedVersion if a server
// runs a release without topics.
async::Task<Result<std::optional<model::TableId>>> create_topic(KafkaCall call,
                                                                model::TableDescriptor descriptor,
                                                                ReplicaLists assignment,
                                                                async::Deadline deadline);

// The same with the server's defaults. The topic is provisional if a table could have its name.
async::Task<Status> create_topic_on_first_use(KafkaCall call, std::string name, async::Deadline deadline);

}  // namespace strom::server
