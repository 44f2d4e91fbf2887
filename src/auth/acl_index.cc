#include "auth/acl_index.h"

#include <algorithm>
#include <set>

#include "base/options_value.h"

namespace strom::auth {
namespace {

constexpr Operations bit_of(Operation operation) {
  return static_cast<Operations>(1U << static_cast<unsigned>(operation));
}

constexpr Operations implied_by(Operation operation) {
  if (operation == Operation::kAll) return kEveryOperation;
  return bit_of(operation) | bit_of(Operation::kDescribe);
}

constexpr size_t slot_of(ResourceType type) {
  return static_cast<size_t>(type) - static_cast<size_t>(ResourceType::kCluster);
}

}  // namespace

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

Operations AclIndex::Rules::covering(const Resource& resource, std::string_view host) const {
  const std::string_view name = resource.name;
  Operations result = on(resource.type, name, host) | on(resource.type, kWildcard, host);
  if (resource.type != ResourceType::kCluster) result |= on(ResourceType::kCluster, kClusterName, host);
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
    operations |= implied_by(acl.operation);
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
