#include "auth/kafka_acls.h"

#include <algorithm>

#include "auth/kafka_permissions.h"
#include "base/display_text.h"

namespace strom::auth {
namespace {

constexpr std::string_view kEveryKafkaPrincipal = "User:*";

struct KafkaPattern {
  ResourceType type;
  int8_t resource_type;
  int8_t pattern;
};

constexpr KafkaPattern kKafkaPatterns[] = {
    {ResourceType::kTopic, KafkaBinding::kTopic, KafkaBinding::kLiteral},
    {ResourceType::kGroup, KafkaBinding::kGroup, KafkaBinding::kLiteral},
    {ResourceType::kKafkaCluster, KafkaBinding::kCluster, KafkaBinding::kLiteral},
    {ResourceType::kTransactionalId, KafkaBinding::kTransactionalId, KafkaBinding::kLiteral},
    {ResourceType::kTopicPrefix, KafkaBinding::kTopic, KafkaBinding::kPrefixed},
    {ResourceType::kGroupPrefix, KafkaBinding::kGroup, KafkaBinding::kPrefixed},
    {ResourceType::kTransactionalIdPrefix, KafkaBinding::kTransactionalId, KafkaBinding::kPrefixed}};

Result<ResourceType> type_of_binding(const KafkaBinding& binding) {
  for (const KafkaPattern& known : kKafkaPatterns) {
    if (known.resource_type == binding.resource_type && known.pattern == binding.pattern) return known.type;
  }
  return make_error(ErrorCode::kInvalidConfig,
                    "resource type {} with pattern type {} is not supported; expected a literal or prefixed "
                    "topic, group or transactional ID, or the literal cluster",
                    int{binding.resource_type}, int{binding.pattern});
}

Result<Operation> operation_of_binding(const KafkaBinding& binding, ResourceType type) {
  if (binding.operation == kafka_number_of(Operation::kCreate) && type <= ResourceType::kTransactionalId)
    return Operation::kCreateOnly;
  for (auto value = static_cast<uint8_t>(Operation::kAll);
       value < static_cast<uint8_t>(Operation::kCreateOnly); ++value) {
    const auto operation = static_cast<Operation>(value);
    if (kafka_number_of(operation) == binding.operation) return operation;
  }
  return make_error(
      ErrorCode::kInvalidConfig,
      "operation {} is not supported in an ACL; expected 2 (ALL) to 12 (IDEMPOTENT_WRITE), or 15 "
      "(TWO_PHASE_COMMIT)",
      int{binding.operation});
}

Result<Principal> principal_of_binding(const KafkaBinding& binding) {
  if (binding.principal == kEveryKafkaPrincipal) return Principal::parse(kWildcard);
  // "*:*" is nobody in Kafka, but would be stored as every principal.
  if (binding.principal.contains(':') && binding.principal != "*:*")
    return Principal::parse(binding.principal);
  return make_error(ErrorCode::kInvalidConfig,
                    "invalid principal '{}'; expected User:NAME, or User:* for all",
                    excerpt(binding.principal));
}

Result<Acl> acl_of_binding(const KafkaBinding& binding) {
  if (binding.permission != KafkaBinding::kAllow) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "only ALLOW rules are supported, and no DENY rules; whatever no rule allows is denied, so "
        "narrow the ALLOW rules instead");
  }
  const ResourceType type = STROM_TRY(type_of_binding(binding));
  Acl acl{.resource = {type, binding.name}, .principal = {}, .host = binding.host};
  acl.principal = STROM_TRY(principal_of_binding(binding));
  acl.operation = STROM_TRY(operation_of_binding(binding, type));
  STROM_TRY(acl.validate());
  return acl;
}

bool pattern_covers(const KafkaBinding& binding, std::string_view name) {
  if (binding.pattern == KafkaBinding::kPrefixed) return name.starts_with(binding.name);
  return binding.name == name || binding.name == kWildcard;
}

bool same_or_any(const std::string& left, const std::string& right, std::string_view any) {
  return left == right || left == any || right == any;
}

// Whether Kafka would refuse a request because of `deny` that `allow` alone permits.
bool narrows(const KafkaBinding& deny, const KafkaBinding& allow, const Acl& allowed) {
  const int8_t all = kafka_number_of(Operation::kAll);
  const bool implied =
      (deny.operation == kafka_number_of(Operation::kDescribe) && allowed.operation <= Operation::kDescribe &&
       allowed.operation != Operation::kCreate) ||
      (deny.operation == kafka_number_of(Operation::kDescribeConfigs) &&
       allowed.operation == Operation::kAlterConfigs);
  return deny.resource_type == allow.resource_type &&
         (implied || deny.operation == allow.operation || deny.operation == all || allow.operation == all) &&
         same_or_any(deny.principal, allow.principal, kEveryKafkaPrincipal) &&
         same_or_any(deny.host, allow.host, kWildcard) &&
         (pattern_covers(deny, allow.name) || pattern_covers(allow, deny.name));
}

// Returns the rules on Kafka's resources that come closest to a rule on a table, a database or the cluster.
std::vector<Acl> kafka_parts_of(const Acl& acl, const TopicTables& tables) {
  std::vector<Acl> parts;
  const auto add = [&](ResourceType type, std::string_view name, Operation operation) {
    if (operation == Operation::kAll || contains(kafka_operations_on(type), operation))
      parts.push_back({{type, std::string(name)}, acl.principal, acl.host, operation});
  };
  if (acl.resource == Resource::cluster()) {
    for (const auto type : {ResourceType::kTopic, ResourceType::kGroup, ResourceType::kTransactionalId})
      add(type, kWildcard, acl.operation);
    Operation operation = acl.operation;
    if (operation == Operation::kAlter) operation = Operation::kAlterConfigs;
    if (operation == Operation::kWrite) operation = Operation::kIdempotentWrite;
    add(ResourceType::kKafkaCluster, kKafkaClusterName, operation);
  } else if (acl.resource == Resource::database(tables.database)) {
    add(ResourceType::kTopic, kWildcard, acl.operation);
  } else if (acl.resource.type == ResourceType::kTable && acl.operation != Operation::kCreate) {
    if (acl.resource.name == kWildcard) add(ResourceType::kTopic, kWildcard, acl.operation);
    const auto path = model::TablePath::parse(acl.resource.name);
    const auto topic = path.ok() && path->database == tables.database ? tables.topic_of(*path) : std::nullopt;
    if (topic) add(ResourceType::kTopic, *topic, acl.operation);
  }
  return parts;
}

}  // namespace

Status KafkaBindingFilter::validate() const {
  constexpr int8_t kLastResourceType = 7;
  const auto check = [](std::string_view field, int8_t value, int8_t last) -> Status {
    if (value >= KafkaBinding::kAny && value <= last) return {};
    return make_error(ErrorCode::kInvalidConfig, "invalid {} {} in an ACL filter; expected 1 to {}", field,
                      int{value}, int{last});
  };
  STROM_TRY(check("resource type", resource_type, kLastResourceType));
  STROM_TRY(check("pattern type", pattern, KafkaBinding::kPrefixed));
  STROM_TRY(check("operation", operation, kafka_number_of(Operation::kTwoPhaseCommit)));
  return check("permission type", permission, KafkaBinding::kAllow);
}

bool KafkaBindingFilter::matches(const KafkaBinding& binding) const {
  const auto fits = [](int8_t wanted, int8_t found) {
    return wanted == KafkaBinding::kAny || wanted == found;
  };
  if (!fits(resource_type, binding.resource_type) || !fits(operation, binding.operation) ||
      !fits(permission, binding.permission)) {
    return false;
  }
  if ((principal && *principal != binding.principal) || (host && *host != binding.host)) return false;
  if (pattern == KafkaBinding::kMatch) return !name || pattern_covers(binding, *name);
  return fits(pattern, binding.pattern) && (!name || *name == binding.name);
}

std::vector<Result<Acl>> acls_of(const std::vector<KafkaBinding>& bindings) {
  std::vector<const KafkaBinding*> denials;
  for (const KafkaBinding& binding : bindings) {
    if (binding.permission == KafkaBinding::kDeny) denials.push_back(&binding);
  }
  std::vector<Result<Acl>> acls;
  acls.reserve(bindings.size());
  for (const KafkaBinding& binding : bindings) {
    Result<Acl> acl = acl_of_binding(binding);
    if (acl.ok() &&
        std::ranges::any_of(denials, [&](const auto* deny) { return narrows(*deny, binding, *acl); })) {
      acl =
          make_error(ErrorCode::kInvalidConfig,
                     "the request limits this rule with a DENY rule, which is not supported; without it the "
                     "rule would allow more than intended, so narrow the rule instead");
    }
    acls.push_back(std::move(acl));
  }
  return acls;
}

std::vector<KafkaBinding> bindings_of(const Acl& acl, const TopicTables& tables) {
  std::string principal = acl.principal.to_string();
  if (principal == kEveryKafkaPrincipal) return {};  // Fluss clients can store it, and it matches nobody.
  if (principal == "*:*") principal = kEveryKafkaPrincipal;
  std::vector<KafkaBinding> bindings;
  for (const Acl& part : is_fluss_type(acl.resource.type) ? kafka_parts_of(acl, tables) : std::vector{acl}) {
    const KafkaPattern& known = *std::ranges::find(kKafkaPatterns, part.resource.type, &KafkaPattern::type);
    bindings.push_back({known.resource_type, part.resource.name, known.pattern, principal, part.host,
                        kafka_number_of(part.operation)});
  }
  return bindings;
}

bool reaches_beyond_kafka(const Acl& acl) {
  return is_fluss_type(acl.resource.type) &&
         (acl.resource.type != ResourceType::kTable || acl.resource.name == kWildcard);
}

}  // namespace strom::auth
