#include "auth/acl.h"

#include <array>

#include <arpa/inet.h>

#include "base/display_text.h"
#include "base/options_value.h"

namespace strom::auth {
namespace {

constexpr std::array<std::string_view, 13> kOperationNames = {"ALL",
                                                              "READ",
                                                              "WRITE",
                                                              "CREATE",
                                                              "DROP",
                                                              "ALTER",
                                                              "DESCRIBE",
                                                              "DESCRIBE_CONFIGS",
                                                              "ALTER_CONFIGS",
                                                              "CLUSTER_ACTION",
                                                              "IDEMPOTENT_WRITE",
                                                              "TWO_PHASE_COMMIT",
                                                              "CREATE_ONLY"};
constexpr std::array<std::string_view, kResourceTypes.size()> kResourceTypeNames = {
    "CLUSTER",       "DATABASE", "TABLE",        "GROUP",        "TRANSACTIONAL_ID",
    "KAFKA_CLUSTER", "TOPIC",    "TOPIC_PREFIX", "GROUP_PREFIX", "TRANSACTIONAL_ID_PREFIX"};
constexpr size_t kFirstWireValue = 2;

template <class Enum, size_t kCount>
std::optional<Enum> find_named(const std::array<std::string_view, kCount>& names, std::string_view text) {
  for (size_t i = 0; i < kCount; ++i) {
    if (to_lower(names[i]) == to_lower(text)) return static_cast<Enum>(i + kFirstWireValue);
  }
  return std::nullopt;
}

Status validate_rule_text(std::string_view what, std::string_view text) {
  if (!text.empty() && text.size() <= kMaxPrincipalBytes && printable(text) == text) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "invalid {} '{}'; expected 1 to {} bytes of UTF-8 without control characters", what,
                    excerpt(text), kMaxPrincipalBytes);
}

Status validate_resource(const Resource& resource) {
  if (resource.type == ResourceType::kKafkaCluster && resource.name != kKafkaClusterName) {
    return make_error(ErrorCode::kInvalidConfig, "invalid name '{}' of Kafka's cluster; expected {}",
                      excerpt(resource.name), kKafkaClusterName);
  }
  if (resource.name == kWildcard) return {};
  if (!is_fluss_type(resource.type)) return validate_rule_text("resource name", resource.name);
  std::string_view expected = kClusterName;
  bool valid = resource.name == kClusterName;
  if (resource.type == ResourceType::kDatabase) {
    expected = "a database name";
    valid = model::validate_database_name(resource.name).ok();
  } else if (resource.type == ResourceType::kTable) {
    expected = "DATABASE.TABLE (a rule on a database covers all its tables)";
    valid = model::TablePath::parse(resource.name).ok();
  }
  if (valid) return {};
  return make_error(ErrorCode::kInvalidConfig, "invalid {} resource name '{}'; expected * or {}",
                    name_of(resource.type), excerpt(resource.name), expected);
}

}  // namespace

std::string_view name_of(Operation operation) {
  return kOperationNames.at(static_cast<size_t>(operation) - kFirstWireValue);
}

std::string_view name_of(ResourceType type) {
  return kResourceTypeNames.at(static_cast<size_t>(type) - kFirstWireValue);
}

Result<Operation> parse_operation(std::string_view text) {
  if (const auto found = find_named<Operation>(kOperationNames, text)) return *found;
  return make_error(
      ErrorCode::kInvalidConfig,
      "invalid operation '{}'; valid values: all, read, write, create, drop, alter, describe, and "
      "for Kafka describe_configs, alter_configs, cluster_action, idempotent_write, two_phase_commit",
      excerpt(text));
}

Result<ResourceType> parse_resource_type(std::string_view text) {
  if (const auto found = find_named<ResourceType>(kResourceTypeNames, text)) return *found;
  return make_error(
      ErrorCode::kInvalidConfig,
      "invalid resource type '{}'; valid values: cluster, database, table, group, transactional_id, "
      "kafka_cluster, topic, topic_prefix, group_prefix, transactional_id_prefix",
      excerpt(text));
}

Result<Principal> Principal::parse(std::string_view text) {
  if (text == kWildcard) return Principal{std::string(kWildcard), std::string(kWildcard)};
  Principal principal{.name = std::string(text)};
  if (const size_t colon = text.find(':'); colon != std::string_view::npos) {
    principal = {std::string(text.substr(0, colon)), std::string(text.substr(colon + 1))};
  }
  STROM_TRY(validate_rule_text("principal type", principal.type));
  STROM_TRY(validate_rule_text("principal name", principal.name));
  return principal;
}

std::string Resource::to_string() const {
  if (type == ResourceType::kCluster) return "the cluster";
  if (type == ResourceType::kKafkaCluster) return "Kafka's cluster";
  return fmt::format("{} {}", to_lower(name_of(type)), excerpt(name, 2 * model::kMaxNameLength + 1));
}

Status Acl::validate() const {
  STROM_TRY(validate_resource(resource));
  if (is_fluss_type(resource.type) && operation > Operation::kDescribe) {
    return make_error(ErrorCode::kInvalidConfig,
                      "{} is an operation of Kafka, and is invalid on {}; grant it on a topic, a group, a "
                      "transactional ID or Kafka's cluster",
                      name_of(operation), resource.to_string());
  }
  STROM_TRY(validate_rule_text("principal type", principal.type));
  STROM_TRY(validate_rule_text("principal name", principal.name));
  return validate_rule_text("host", host);
}

bool AclFilter::matches(const Acl& acl, bool ignore_case) const {
  if (fluss_types_only && !is_fluss_type(acl.resource.type)) return false;
  if (without_kafka_acls && acl.needs_kafka_acls()) return false;
  if (resource_type && *resource_type != acl.resource.type) return false;
  if (resource_name && *resource_name != acl.resource.name) return false;
  if (host && *host != acl.host) return false;
  if (operation && *operation != acl.operation) return false;
  if (!principal || *principal == acl.principal) return true;
  return ignore_case && to_lower(principal->type) == to_lower(acl.principal.type) &&
         to_lower(principal->name) == to_lower(acl.principal.name);
}

std::optional<std::string> canonical_ip(std::string_view text) {
  std::string address(text.substr(0, text.find('%')));  // without an IPv6 zone
  std::array<char, INET6_ADDRSTRLEN> out{};
  in6_addr bytes{};
  if (inet_pton(AF_INET, address.c_str(), &bytes) == 1) return address;
  if (inet_pton(AF_INET6, address.c_str(), &bytes) != 1) return std::nullopt;
  if (IN6_IS_ADDR_V4MAPPED(&bytes)) return inet_ntop(AF_INET, &bytes.s6_addr[12], out.data(), out.size());
  return inet_ntop(AF_INET6, &bytes, out.data(), out.size());
}

std::string host_of(std::string_view peer) {
  if (auto bare = canonical_ip(peer)) return *std::move(bare);
  std::string_view host = peer.substr(0, peer.rfind(':'));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  return canonical_ip(host).value_or(std::string(host));
}

}  // namespace strom::auth
