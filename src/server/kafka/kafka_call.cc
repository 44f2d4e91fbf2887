#include "server/kafka/kafka_call.h"

#include "server/kafka/kafka_shard.h"

namespace strom::server {

namespace {

std::string audited_name(const KafkaCall& call) {
  return fmt::format("Kafka {}", kafka::api_of(call.header.key).name);
}

bool allows_table(const KafkaCall& call, const model::TableInfo& table, auth::Operation operation) {
  if (!call.access().authorizes()) return true;
  const auto allowed = call.shard.permissions.allowed(call.context.connection, table.table_id);
  return allowed && auth::contains(*allowed, operation);
}

}  // namespace

Services& KafkaCall::services() const { return shard.services; }

auth::AccessControl& KafkaCall::access() const { return *shard.services.facts().access; }

Result<Topic> KafkaCall::topic(std::string_view name) const {
  STROM_CHECK(rule.subject == KafkaRule::Subject::kTopic, "{} has no rule for topics", audited_name(*this));
  return topic(name, rule.operation);
}

Result<Topic> KafkaCall::topic(std::string_view name, auth::Operation operation) const {
  Result<Topic> found = shard.topics.resolve(name);
  if (found.ok() && allows_table(*this, *found->table, operation)) return found;
  // An invalid name tells nothing about the cluster.
  const model::TablePath path = STROM_TRY(shard.topics.path_of(name));
  STROM_TRY(authorize(operation, auth::Resource::table(path), kafka::Code::kTopicAuthorizationFailed));
  return found;
}

Result<Topic> KafkaCall::topic_by_id(const kafka::Uuid& id, auth::Operation operation) const {
  const Topic found = STROM_TRY(shard.topics.resolve_id(id));
  return topic(found.name, operation);
}

std::vector<Topic> KafkaCall::topics(auth::Operation operation) const {
  std::vector<Topic> all = shard.topics.list();
  std::erase_if(all, [&](const Topic& topic) { return !allows_table(*this, *topic.table, operation); });
  return all;
}

Status KafkaCall::authorize_group(const std::string& group) const {
  STROM_CHECK(rule.subject == KafkaRule::Subject::kGroup, "{} has no rule for groups", audited_name(*this));
  return authorize(rule.operation, auth::Resource::group(group), kafka::Code::kGroupAuthorizationFailed);
}

Status KafkaCall::authorize_request() const {
  if (rule.subject == KafkaRule::Subject::kAnyTopic && access().authorizes()) {
    const auth::Grants grants = access().grants(session(), rule.operation);
    if (grants.all || !grants.databases.empty() || !grants.tables.empty()) return {};
  }
  return authorize(rule.operation, auth::Resource::cluster(), kafka::Code::kClusterAuthorizationFailed);
}

Status KafkaCall::authorize(auth::Operation operation, const auth::Resource& resource,
                            kafka::Code denied) const {
  if (!access().authorizes()) return {};
  Status allowed = access().authorize(session(), operation, resource, audited_name(*this));
  if (allowed.ok()) return allowed;
  return Error{kafka::embed(denied), std::move(allowed).error().message};
}

void KafkaCall::audit(auth::AuditFields fields, const Status& outcome) const {
  if (!access().config().audit) return;
  const bool is_embedded = outcome.code() >= kafka::embed(kafka::Code::kUnknownServerError);
  fields.emplace(fields.begin(), "request", audited_name(*this));
  fields.emplace_back("result", outcome.ok() ? "OK" : is_embedded ? "REFUSED" : error_name(outcome.code()));
  access().audit("admin request", session(), std::move(fields));
}

// The Java client shows the message of an unexpected code. librdkafka retries all but authorization errors.
Error KafkaCall::refuse_transactions() const {
  const bool is_java = context.connection->client_software == "apache-kafka-java";
  return kafka::error(
      is_java ? kafka::Code::kUnsupportedVersion : kafka::Code::kTransactionalIdAuthorizationFailed,
      "Strom does not support Kafka transactions; remove transactional.id and use an idempotent producer");
}

}  // namespace strom::server
