// KafkaCall: one Kafka request on its way through its handler, and the checks of its permissions. A handler
// reaches topics only through this, so it cannot skip their check. Lives on: the connection's shard.
#pragma once

#include "auth/access_control.h"
#include "kafka/frame.h"
#include "rpc/context.h"
#include "server/kafka/access_rules.h"
#include "server/kafka/topic_catalog.h"

namespace strom::server {

class KafkaShard;
class Services;

struct KafkaCall {
  KafkaShard& shard;
  const KafkaRule& rule;
  rpc::RequestContext context;  // its `api` is meaningless
  kafka::RequestHeader header;

  Services& services() const;
  auth::AccessControl& access() const;
  const auth::Session& session() const { return context.connection->session; }
  const std::string& listener() const { return context.connection->listener; }

  // Returns a topic on which the session has the operation, by default that of the rule. Errors:
  // TOPIC_AUTHORIZATION_FAILED, whether it exists or not, and those of TopicCatalog::resolve().
  Result<Topic> topic(std::string_view name) const;
  Result<Topic> topic(std::string_view name, auth::Operation operation) const;
  // The same by topic ID. Errors: UNKNOWN_TOPIC_ID, and TOPIC_AUTHORIZATION_FAILED, whose message has the
  // topic's name and so must not reach the client.
  Result<Topic> topic_by_id(const kafka::Uuid& id) const { return topic_by_id(id, rule.operation); }
  Result<Topic> topic_by_id(const kafka::Uuid& id, auth::Operation operation) const;
  // Returns the topics on which the session has the operation, sorted by name. Other tables are not listed.
  std::vector<Topic> topics(auth::Operation operation) const;
  // Checks the permission to create a topic of this name. TOPIC_AUTHORIZATION_FAILED.
  Status authorize_creation(std::string_view name) const;

  // Checks an operation on a group, by default that of the rule. GROUP_AUTHORIZATION_FAILED.
  Status authorize_group(const std::string& group) const;
  Status authorize_group(const std::string& group, auth::Operation operation) const;
  // Checks an operation on a transactional ID, by default that of the rule.
  // TRANSACTIONAL_ID_AUTHORIZATION_FAILED.
  Status authorize_transactional_id(const std::string& id) const;
  Status authorize_transactional_id(const std::string& id, auth::Operation operation) const;
  // Checks an operation on Kafka's cluster. CLUSTER_AUTHORIZATION_FAILED.
  Status authorize_cluster(auth::Operation operation) const;
  // Checks a rule whose subject is the cluster or any topic. CLUSTER_AUTHORIZATION_FAILED.
  Status authorize_request() const;
  // Checks any other permission. The error, which has been audited, has the code `denied`.
  Status authorize(auth::Operation operation, const auth::Resource& resource, kafka::Code denied) const;

  // These leave no trace, for filtering lists. The resource is a group, a transactional ID or Kafka's
  // cluster.
  bool allows(auth::Operation operation, const Topic& topic) const;
  bool allows(auth::Operation operation, const auth::Resource& resource) const;
  // The values of the fields for authorized operations: one bit for each of Kafka's operations.
  int32_t authorized_operations(const Topic& topic) const;
  int32_t authorized_operations(const auth::Resource& resource) const;

  // Records a change of metadata and its outcome in the audit log.
  void audit(auth::AuditFields fields, const Status& outcome) const;
};

}  // namespace strom::server
