// ACL rules and filters. A rule allows one operation on one resource to one principal; there are no deny
// rules. Values; any thread. Format: docs/formats/access-control.md. Upstream counterpart: security/acl.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "model/table_path.h"

namespace strom::auth {

// Both as on the wire, except for the types that Fluss does not have (rpc/acl_messages.h).
enum class Operation : uint8_t {
  kAll = 2,
  kRead,
  kWrite,
  kCreate,
  kDrop,  // Kafka's DELETE
  kAlter,
  kDescribe,
  // The rest are Kafka's, and are invalid on the types of Fluss.
  kDescribeConfigs,
  kAlterConfigs,
  kClusterAction,
  kIdempotentWrite,
  kTwoPhaseCommit,
  // Kafka's CREATE on a group or a transactional ID, where kCreate would imply kDescribe.
  kCreateOnly,
};

enum class ResourceType : uint8_t {
  kCluster = 2,
  kDatabase,
  kTable,
  kGroup,
  kTransactionalId,
  // Rules on these two apply only to Kafka's requests, and mean what they mean in Kafka.
  kKafkaCluster,
  kTopic,
  // A rule on one of these covers the resources whose names start with its name.
  kTopicPrefix,
  kGroupPrefix,
  kTransactionalIdPrefix,
};

inline constexpr std::array kResourceTypes = {
    ResourceType::kCluster,         ResourceType::kDatabase,
    ResourceType::kTable,           ResourceType::kGroup,
    ResourceType::kTransactionalId, ResourceType::kKafkaCluster,
    ResourceType::kTopic,           ResourceType::kTopicPrefix,
    ResourceType::kGroupPrefix,     ResourceType::kTransactionalIdPrefix};
constexpr bool is_prefix_type(ResourceType type) { return type >= ResourceType::kTopicPrefix; }
// Fluss clients fail on any other type, so rules on those are hidden from them.
constexpr bool is_fluss_type(ResourceType type) { return type <= ResourceType::kTable; }

inline constexpr std::string_view kWildcard = "*";
inline constexpr std::string_view kClusterName = "fluss-cluster";
inline constexpr std::string_view kKafkaClusterName = "kafka-cluster";
inline constexpr size_t kMaxPrincipalBytes = 256;

// "READ", "TABLE". Parsing ignores case.
std::string_view name_of(Operation operation);
std::string_view name_of(ResourceType type);
Result<Operation> parse_operation(std::string_view text);
Result<ResourceType> parse_resource_type(std::string_view text);

struct Principal {
  std::string type = "User";
  std::string name;

  friend auto operator<=>(const Principal&, const Principal&) = default;
  // "User:alice"; "alice" means the same, and "*" is every principal.
  static Result<Principal> parse(std::string_view text);
  std::string to_string() const { return type + ":" + name; }
};

struct Resource {
  ResourceType type = ResourceType::kCluster;
  std::string name{kClusterName};  // "db", "db.table" or an ID; in a rule also kWildcard

  friend auto operator<=>(const Resource&, const Resource&) = default;
  static Resource cluster() { return {}; }
  static Resource database(std::string name) { return {ResourceType::kDatabase, std::move(name)}; }
  static Resource table(const model::TablePath& path) {
    return {ResourceType::kTable, model::public_path(path).to_string()};
  }
  static Resource group(std::string id) { return {ResourceType::kGroup, std::move(id)}; }
  static Resource transactional_id(std::string id) { return {ResourceType::kTransactionalId, std::move(id)}; }
  static Resource kafka_cluster() { return {ResourceType::kKafkaCluster, std::string(kKafkaClusterName)}; }
  static Resource topic(std::string name) { return {ResourceType::kTopic, std::move(name)}; }
  // "the cluster", "database db", "table db.t"
  std::string to_string() const;
};

struct Acl {
  Resource resource;
  Principal principal;
  std::string host{kWildcard};  // or an IP address
  Operation operation = Operation::kDescribe;

  friend auto operator<=>(const Acl&, const Acl&) = default;
  // kInvalidConfig for an invalid resource name, principal or host.
  Status validate() const;
  // Whether releases without the feature kafka-acls lack its type or its operation.
  bool needs_kafka_acls() const {
    return resource.type > ResourceType::kTransactionalId || operation > Operation::kDescribe;
  }
};

// An absent field matches every rule. A present one is compared literally, so "*" matches only wildcard
// rules.
struct AclFilter {
  std::optional<ResourceType> resource_type = std::nullopt;
  std::optional<std::string> resource_name = std::nullopt;
  std::optional<Principal> principal = std::nullopt;
  std::optional<std::string> host = std::nullopt;
  std::optional<Operation> operation = std::nullopt;
  bool fluss_types_only = false;
  bool without_kafka_acls = false;  // for clients that cannot read the rules of Acl::needs_kafka_acls()

  // `ignore_case`: of the principal.
  bool matches(const Acl& acl, bool ignore_case) const;
};

// The IP address of "host:port" or "[host]:port", in canonical form.
std::string host_of(std::string_view peer);
// The usual text of an IP address; IPv4 for an IPv4-mapped address. Nothing if `text` is not an IP address.
std::optional<std::string> canonical_ip(std::string_view text);

}  // namespace strom::auth
