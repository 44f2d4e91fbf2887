// ACL rules and filters. A rule allows one operation on one resource to one principal; there are no deny
// rules. Values; any thread. Format: docs/formats/access-control.md. Upstream counterpart: security/acl.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "model/table_path.h"

namespace strom::auth {

// Both as on the wire.
enum class Operation : uint8_t { kAll = 2, kRead, kWrite, kCreate, kDrop, kAlter, kDescribe };
enum class ResourceType : uint8_t { kCluster = 2, kDatabase, kTable };

inline constexpr std::string_view kWildcard = "*";
inline constexpr std::string_view kClusterName = "fluss-cluster";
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
  std::string name{kClusterName};  // "db" or "db.table"; in a rule also kWildcard

  friend auto operator<=>(const Resource&, const Resource&) = default;
  static Resource cluster() { return {}; }
  static Resource database(std::string name) { return {ResourceType::kDatabase, std::move(name)}; }
  static Resource table(const model::TablePath& path) { return {ResourceType::kTable, path.to_string()}; }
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
};

// An absent field matches every rule. A present one is compared literally, so "*" matches only wildcard
// rules.
struct AclFilter {
  std::optional<ResourceType> resource_type = std::nullopt;
  std::optional<std::string> resource_name = std::nullopt;
  std::optional<Principal> principal = std::nullopt;
  std::optional<std::string> host = std::nullopt;
  std::optional<Operation> operation = std::nullopt;

  // `ignore_case`: of the principal.
  bool matches(const Acl& acl, bool ignore_case) const;
};

// The IP address of "host:port" or "[host]:port", in canonical form.
std::string host_of(std::string_view peer);
// The usual text of an IP address; IPv4 for an IPv4-mapped address. Nothing if `text` is not an IP address.
std::optional<std::string> canonical_ip(std::string_view text);

}  // namespace strom::auth
