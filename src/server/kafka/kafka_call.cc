#include "server/kafka/kafka_call.h"

#include "auth/kafka_permissions.h"
#include "model/topic.h"
#include "server/kafka/kafka_shard.h"

namespace strom::server {

namespace {

std::string audited_name(const KafkaCall& call) {
  return fmt::format("Kafka {}", kafka::api_of(call.header.key).name);
}

auth::Operations allowed_on(const KafkaCall& call, const Topic& topic) {
  if (!call.access().authorizes()) return auth::kEveryOperation;
  return call.shard.permissions.allowed_to_kafka(call.context.connection, *topic.table);
}

// As in Kafka, DELETE on the cluster allows this one request for every topic.
bool deletes_any_topic(const KafkaCall& call) {
  return call.header.key == kafka::ApiKey::kDeleteTopics &&
         call.allows(auth::Operation::kDrop, auth::Resource::kafka_cluster());
}

// Audits a denial. `hint` follows the name of the request in the message.
Error deny_kafka_call(const KafkaCall& call, kafka::Code code, auth::Operation operation,
                      const auth::Resource& named, const auth::Resource& audited,
                      std::string_view hint = "") {
  const std::string request = audited_name(call);
  Error denied = call.access().deny(
      call.session(), request,
      fmt::format("{} is not authorized to {} {}, which {} requires{}; grant it with `strom acl grant`",
                  call.session().principal(), name_of(operation), named.to_string(), request, hint),
      {{"operation", std::string(name_of(operation))},
       {"resource", fmt::format("{}:{}", name_of(audited.type), audited.name)}});
  return Error{kafka::embed(code), std::move(denied.message)};
}

// A client looks for its coordinator first, so that denial names what its next request will need too.
Status authorize_coordinated(const KafkaCall& call, kafka::Code code, auth::Operation operation,
                             const auth::Resource& resource, std::string_view hint) {
  if (call.allows(operation, resource)) return {};
  return deny_kafka_call(call, code, operation, resource, resource,
                         call.header.key == kafka::ApiKey::kFindCoordinator ? hint : "");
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
  if (!access().authorizes() || (found.ok() && allows(operation, *found))) return found;
  // An invalid name tells nothing about the cluster.
  const model::TablePath path = STROM_TRY(shard.topics.path_of(name));
  const model::TablePath own{shard.topics.database(), model::topic_table_name(name)};
  const auth::Resource table = auth::Resource::table(path);
  const auth::Operations on_table =
      path == own ? auth::Operations{0} : auth::allowed_on_table_as_topic(access(), session(), path);
  if (on_table != 0) {
    if (auth::contains(on_table, operation)) return found;
    return deny_kafka_call(*this, kafka::Code::kTopicAuthorizationFailed, operation, table, table);
  }
  // To a session without any right on it, an ordinary table looks like a topic that does not exist.
  if (!auth::contains(auth::allowed_on_topic(access(), session(), name, own), operation) &&
      !deletes_any_topic(*this)) {
    return deny_kafka_call(*this, kafka::Code::kTopicAuthorizationFailed, operation,
                           auth::Resource::topic(std::string(name)), table);
  }
  if (path == own) return found;
  return kafka::error(kafka::Code::kUnknownTopicOrPartition, "topic {} not found", name);
}

Result<Topic> KafkaCall::topic_by_id(const kafka::Uuid& id, auth::Operation operation) const {
  const Topic found = STROM_TRY(shard.topics.resolve_id(id));
  return topic(found.name, operation);
}

std::vector<Topic> KafkaCall::topics(auth::Operation operation) const {
  std::vector<Topic> all = shard.topics.list();
  std::erase_if(all, [&](const Topic& topic) { return !allows(operation, topic); });
  return all;
}

Status KafkaCall::authorize_creation(std::string_view name) const {
  const std::string& database = shard.topics.database();
  if (auth::may_create_topic(access(), session(), name, database)) return {};
  return deny_kafka_call(*this, kafka::Code::kTopicAuthorizationFailed, auth::Operation::kCreate,
                         auth::Resource::topic(std::string(name)), auth::Resource::database(database));
}

Status KafkaCall::authorize_group(const std::string& group) const {
  STROM_CHECK(rule.subject == KafkaRule::Subject::kGroup, "{} has no rule for groups", audited_name(*this));
  return authorize_group(group, rule.operation);
}

Status KafkaCall::authorize_group(const std::string& group, auth::Operation operation) const {
  return authorize_coordinated(*this, kafka::Code::kGroupAuthorizationFailed, operation,
                               auth::Resource::group(group), " (a consumer needs READ, which includes it)");
}

Status KafkaCall::authorize_transactional_id(const std::string& id) const {
  STROM_CHECK(rule.subject == KafkaRule::Subject::kTransactionalId, "{} has no rule for transactional IDs",
              audited_name(*this));
  return authorize_transactional_id(id, rule.operation);
}

Status KafkaCall::authorize_transactional_id(const std::string& id, auth::Operation operation) const {
  return authorize_coordinated(*this, kafka::Code::kTransactionalIdAuthorizationFailed, operation,
                               auth::Resource::transactional_id(id),
                               " (a producer needs WRITE, which includes it)");
}

Status KafkaCall::authorize_cluster(auth::Operation operation) const {
  if (allows(operation, auth::Resource::kafka_cluster())) return {};
  return deny_kafka_call(*this, kafka::Code::kClusterAuthorizationFailed, operation,
                         auth::Resource::kafka_cluster(), auth::Resource::kafka_cluster());
}

Status KafkaCall::authorize_request() const {
  if (rule.subject != KafkaRule::Subject::kAnyTopic) return authorize_cluster(rule.operation);
  if (auth::may_write_some_topic(access(), session())) return {};
  return authorize_cluster(auth::Operation::kIdempotentWrite);
}

bool KafkaCall::allows(auth::Operation operation, const Topic& topic) const {
  return auth::contains(allowed_on(*this, topic), operation);
}

bool KafkaCall::allows(auth::Operation operation, const auth::Resource& resource) const {
  return !access().authorizes() || access().allows(session(), operation, resource);
}

int32_t KafkaCall::authorized_operations(const Topic& topic) const {
  return auth::kafka_operation_bits(auth::ResourceType::kTopic, allowed_on(*this, topic));
}

int32_t KafkaCall::authorized_operations(const auth::Resource& resource) const {
  return auth::kafka_operation_bits(resource.type, access().allowed(session(), resource));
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

}  // namespace strom::server
