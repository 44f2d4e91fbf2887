// What a session may do through Kafka's requests. Two kinds of rules add up: those on a topic, which mean
// what they mean in Kafka, and those on the topic's table, its database or the cluster. Pure; any thread.
// Format: docs/formats/access-control.md.
#pragma once

#include "auth/access_control.h"

namespace strom::auth {

// `table` is the topic's table, which need not exist.
Operations allowed_on_topic(const AccessControl& access, const Session& session, std::string_view topic,
                            const model::TablePath& table);
// For an ordinary table that is read as a topic. Rules on topics do not reach it.
Operations allowed_on_table_as_topic(const AccessControl& access, const Session& session,
                                     const model::TablePath& table);
// Whether a rule on a topic allows DESCRIBE, WRITE, DROP or ALTER on a subject TOPIC-key, TOPIC-value or
// TOPIC-RECORD_NAME of the schema registry. It gives nothing to a session that may neither read nor write
// records.
bool topic_rule_covers_subject(const AccessControl& access, const Session& session, Operation operation,
                               std::string_view subject);
// `database` is that of the topics' tables.
bool may_create_topic(const AccessControl& access, const Session& session, std::string_view topic,
                      const std::string& database);
bool may_write_some_topic(const AccessControl& access, const Session& session);
// Whoever sets a user's password gains the user's rights. So a session that may manage users must also have
// all that user's rights on tables, databases and the cluster, and only a super user may change a super user
// or an internal principal. kAuthorization, which is audited.
Status authorize_credentials_change(const AccessControl& access, const Session& session,
                                    const std::string& user, std::string_view request);

// The number of an operation in Kafka's protocol.
int8_t kafka_number_of(Operation operation);
// The operations that Kafka checks on Kafka's cluster, a topic, a group or a transactional ID.
Operations kafka_operations_on(ResourceType type);
// Those of `allowed` that Kafka checks on the type, as in a field of authorized operations.
int32_t kafka_operation_bits(ResourceType type, Operations allowed);

}  // namespace strom::auth
