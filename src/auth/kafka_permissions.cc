#include "auth/kafka_permissions.h"

#include <algorithm>

#include "model/topic.h"

namespace strom::auth {
namespace {

bool holds_rights_of(const AccessControl& access, const Session& session, const Principal& other) {
  if (access.allows(session, Operation::kAll, Resource::cluster())) return true;
  const AclFilter of_other{.principal = other, .fluss_types_only = true};
  const auto index = access.acls();
  return std::ranges::all_of(index->acls(), [&](const Acl& acl) {
    if (!of_other.matches(acl, access.config().ignore_case)) return true;
    Session from_host = session;
    from_host.host = canonical_ip(acl.host).value_or(acl.host);
    return contains(index->allowed(from_host, acl.resource), acl.operation);
  });
}

}  // namespace

Operations allowed_on_topic(const AccessControl& access, const Session& session, std::string_view topic,
                            const model::TablePath& table) {
  return allowed_on_table_as_topic(access, session, table) |
         access.allowed(session, Resource::topic(std::string(topic)));
}

Operations allowed_on_table_as_topic(const AccessControl& access, const Session& session,
                                     const model::TablePath& table) {
  const Operations allowed = with_config_operations(access.allowed(session, Resource::table(table)));
  // Creating a table is an operation on its database.
  if (access.allows(session, Operation::kCreate, Resource::database(table.database))) return allowed;
  return static_cast<Operations>(allowed & ~bit_of(Operation::kCreate));
}

bool topic_rule_covers_subject(const AccessControl& access, const Session& session, Operation operation,
                               std::string_view subject) {
  const size_t hyphen = subject.rfind('-');
  // Other subjects, such as a record's name or an imported file, may be shared between topics.
  if (hyphen == std::string_view::npos || subject.contains('/') || subject.ends_with(".proto")) return false;
  // A subject such as "orders-archive" is more likely named after another topic than after a record.
  const std::string_view suffix = subject.substr(hyphen + 1);
  const bool names_record = suffix.contains('.') || (!suffix.empty() && suffix[0] >= 'A' && suffix[0] <= 'Z');
  if (suffix != "key" && suffix != "value" && !names_record) return false;
  const std::string topic(subject.substr(0, hyphen));
  if (!model::validate_topic_name(topic).ok()) return false;
  const Operations allowed = access.allowed(session, Resource::topic(topic));
  if (!contains(allowed, Operation::kRead) && !contains(allowed, Operation::kWrite)) return false;
  return contains(allowed, operation == Operation::kAlter ? Operation::kAlterConfigs : operation);
}

bool may_create_topic(const AccessControl& access, const Session& session, std::string_view topic,
                      const std::string& database) {
  return access.allows(session, Operation::kCreate, Resource::database(database)) ||
         access.allows(session, Operation::kCreate, Resource::kafka_cluster()) ||
         access.allows(session, Operation::kCreate, Resource::topic(std::string(topic)));
}

bool may_write_some_topic(const AccessControl& access, const Session& session) {
  const Grants grants = access.grants(session, Operation::kWrite);
  if (grants.all || !grants.databases.empty() || !grants.tables.empty()) return true;
  return access.is_current(session) && access.acls()->allows_some_topic(session, Operation::kWrite);
}

Status authorize_credentials_change(const AccessControl& access, const Session& session,
                                    const std::string& user, std::string_view request) {
  if (session.internal || access.is_super_user({session.principal_type, session.principal_name})) return {};
  const Principal target{.name = user};
  if (access.is_super_user(target) || std::ranges::count(access.config().internal_principals, target) > 0) {
    return access.deny(
        session, request,
        fmt::format("{} is not authorized to change user {}, which is a super user or an internal "
                    "principal; only a super user may",
                    session.principal(), user));
  }
  if (holds_rights_of(access, session, target)) return {};
  return access.deny(
      session, request,
      fmt::format("{} is not authorized to change user {}, which has more rights on tables, databases "
                  "or the cluster; a principal with ALL on the cluster may",
                  session.principal(), user));
}

int8_t kafka_number_of(Operation operation) {
  switch (operation) {
    case Operation::kClusterAction:
      return 9;
    case Operation::kDescribeConfigs:
      return 10;
    case Operation::kAlterConfigs:
      return 11;
    case Operation::kIdempotentWrite:
      return 12;
    case Operation::kTwoPhaseCommit:
      return 15;
    case Operation::kCreateOnly:
      return static_cast<int8_t>(Operation::kCreate);
    default:
      return static_cast<int8_t>(operation);  // Fluss numbers these as Kafka does.
  }
}

Operations kafka_operations_on(ResourceType type) {
  using enum Operation;
  const auto set_of = [](auto... operations) { return static_cast<Operations>((bit_of(operations) | ...)); };
  switch (type) {
    case ResourceType::kTopic:
      return set_of(kRead, kWrite, kCreate, kDrop, kAlter, kDescribe, kDescribeConfigs, kAlterConfigs);
    case ResourceType::kGroup:
      return set_of(kRead, kDrop, kDescribe, kDescribeConfigs, kAlterConfigs);
    case ResourceType::kTransactionalId:
      return set_of(kWrite, kDescribe, kTwoPhaseCommit);
    case ResourceType::kKafkaCluster:
      return set_of(kCreate, kAlter, kDescribe, kClusterAction, kDescribeConfigs, kAlterConfigs,
                    kIdempotentWrite);
    default:
      return 0;
  }
}

int32_t kafka_operation_bits(ResourceType type, Operations allowed) {
  const Operations checked = allowed & kafka_operations_on(type);
  int32_t bits = 0;
  for (auto value = static_cast<uint8_t>(Operation::kRead);
       value <= static_cast<uint8_t>(Operation::kTwoPhaseCommit); ++value) {
    const auto operation = static_cast<Operation>(value);
    if (contains(checked, operation)) bits |= 1 << kafka_number_of(operation);
  }
  return bits;
}

}  // namespace strom::auth
