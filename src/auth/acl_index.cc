#include "auth/acl_index.h"

#include <algorithm>
#include <set>

#include "base/options_value.h"

namespace strom::auth {
namespace {

Operations implied_by(const Acl& acl) {
  const Operations own = bit_of(acl.operation);
  if (acl.operation == Operation::kAll) return kEveryOperation;
  if (acl.operation == Operation::kAlterConfigs) return own | bit_of(Operation::kDescribeConfigs);
  if (acl.operation > Operation::kDescribe) return own;
  if (acl.operation == Operation::kCreate && acl.needs_kafka_acls()) return own;
  return own | bit_of(Operation::kDescribe);
}

// What operations on the cluster allow on a resource of another type.
Operations inherited_by(ResourceType type, Operations on_cluster) {
  if (is_fluss_type(type) || on_cluster == kEveryOperation) return on_cluster;
  Operations result = with_config_operations(on_cluster);
  if (type != ResourceType::kKafkaCluster) return result;
  if (contains(result, Operation::kWrite)) result |= bit_of(Operation::kIdempotentWrite);
  // ALTER on Kafka's cluster manages rules and users, which needs ALL on Strom's.
  return static_cast<Operations>(result & ~bit_of(Operation::kAlter));
}

std::optional<ResourceType> prefix_type_of(ResourceType type) {
  if (type == ResourceType::kTopic) return ResourceType::kTopicPrefix;
  if (type == ResourceType::kGroup) return ResourceType::kGroupPrefix;
  if (type == ResourceType::kTransactionalId) return ResourceType::kTransactionalIdPrefix;
  return std::nullopt;
}

constexpr size_t slot_of(ResourceType type) {
  return static_cast<size_t>(type) - static_cast<size_t>(ResourceType::kCluster);
}

}  // namespace

Operations with_config_operations(Operations operations) {
  if (contains(operations, Operation::kDescribe)) operations |= bit_of(Operation::kDescribeConfigs);
  if (contains(operations, Operation::kAlter)) operations |= bit_of(Operation::kAlterConfigs);
  return operations;
}

Operations AclIndex::Entry::from(std::string_view host) const {
  if (by_host.empty()) return any_host;
  const auto found = by_host.find(host);
  return found == by_host.end() ? any_host : static_cast<Operations>(any_host | found->second);
}

const AclIndex::ByText<AclIndex::Entry>& AclIndex::Rules::of(ResourceType type) const {
  return by_type[slot_of(type)];
}

Operations AclIndex::Rules::on(ResourceType type, std::string_view name, std::string_view host) const {
  const ByText<Entry>& entries = of(type);
  if (entries.empty()) return 0;
  const auto found = entries.find(name);
  return found == entries.end() ? Operations{0} : found->second.from(host);
}

Operations AclIndex::Rules::on_prefixes(ResourceType type, std::string_view name,
                                        std::string_view host) const {
  if (of(type).empty()) return 0;
  Operations result = 0;
  for (size_t size = std::min(name.size(), kMaxPrincipalBytes); size > 0; --size)
    result |= on(type, name.substr(0, size), host);
  return result;
}

Operations AclIndex::Rules::covering(const Resource& resource, std::string_view host) const {
  const std::string_view name = resource.name;
  Operations result = on(resource.type, name, host);
  if (!is_prefix_type(resource.type)) result |= on(resource.type, kWildcard, host);
  if (const auto prefix_type = prefix_type_of(resource.type)) result |= on_prefixes(*prefix_type, name, host);
  if (resource.type != ResourceType::kCluster)
    result |= inherited_by(resource.type, on(ResourceType::kCluster, kClusterName, host));
  if (resource.type == ResourceType::kKafkaCluster) {
    // The name "*" covers no database, so it neither creates nor deletes topics.
    const Operations inherited = inherited_by(resource.type, on(ResourceType::kCluster, kWildcard, host));
    result |= static_cast<Operations>(inherited & ~(bit_of(Operation::kCreate) | bit_of(Operation::kDrop)));
  }
  if (resource.type == ResourceType::kTable) {
    result |= on(ResourceType::kDatabase, name.substr(0, name.find('.')), host);
  }
  return result;
}

AclIndex::AclIndex(std::vector<Acl> acls, bool ignore_case)
    : acls_(std::move(acls)), ignore_case_(ignore_case) {
  std::ranges::sort(acls_);
  acls_.erase(std::ranges::unique(acls_).begin(), acls_.end());
  for (const Acl& acl : acls_) {
    const bool everyone = acl.principal.type == kWildcard && acl.principal.name == kWildcard;
    Rules& rules = everyone ? everyone_ : by_principal_[key_of(acl.principal.type, acl.principal.name)];
    Entry& entry = rules.by_type[slot_of(acl.resource.type)][acl.resource.name];
    Operations& operations =
        acl.host == kWildcard ? entry.any_host : entry.by_host[canonical_ip(acl.host).value_or(acl.host)];
    operations |= implied_by(acl);
  }
}

// The separator cannot occur in a type or a name.
std::string AclIndex::key_of(std::string_view type, std::string_view name) const {
  std::string key(type);
  key.append(1, '\0').append(name);
  return ignore_case_ ? to_lower(key) : key;
}

std::array<const AclIndex::Rules*, 2> AclIndex::rules_of(const Session& session) const {
  const auto own = by_principal_.find(key_of(session.principal_type, session.principal_name));
  return {own == by_principal_.end() ? nullptr : &own->second, &everyone_};
}

Operations AclIndex::allowed(const Session& session, const Resource& resource) const {
  Operations result = 0;
  for (const Rules* rules : rules_of(session)) {
    if (rules != nullptr) result |= rules->covering(resource, session.host);
  }
  return result;
}

bool AclIndex::allows_some_topic(const Session& session, Operation operation) const {
  const auto allows = [&](const auto& named) { return contains(named.second.from(session.host), operation); };
  return std::ranges::any_of(rules_of(session), [&](const Rules* rules) {
    return rules != nullptr && (std::ranges::any_of(rules->of(ResourceType::kTopic), allows) ||
                                std::ranges::any_of(rules->of(ResourceType::kTopicPrefix), allows));
  });
}

Grants AclIndex::grants(const Session& session, Operation operation) const {
  std::set<std::string> databases;
  std::set<model::TablePath> tables;
  for (const Rules* rules : rules_of(session)) {
    if (rules == nullptr) continue;
    if (contains(rules->on(ResourceType::kCluster, kClusterName, session.host), operation) ||
        contains(rules->on(ResourceType::kTable, kWildcard, session.host), operation)) {
      return {.all = true};
    }
    for (const auto& [name, entry] : rules->of(ResourceType::kDatabase)) {
      const bool valid = model::validate_database_name(name).ok();
      if (valid && contains(entry.from(session.host), operation)) databases.insert(name);
    }
    for (const auto& [name, entry] : rules->of(ResourceType::kTable)) {
      auto path = model::TablePath::parse(name);
      if (path.ok() && contains(entry.from(session.host), operation)) tables.insert(*std::move(path));
    }
  }
  std::erase_if(tables,
                [&databases](const model::TablePath& path) { return databases.contains(path.database); });
  return {.databases = {databases.begin(), databases.end()}, .tables = {tables.begin(), tables.end()}};
}

}  // namespace strom::auth
