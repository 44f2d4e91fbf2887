// AclIndex: all ACLs of the cluster, indexed by principal and resource, so that a check costs a few hash
// look-ups however many rules there are. Immutable; any thread. Upstream counterpart: DefaultAuthorizer.
//
// A rule on the cluster covers every resource, and a rule on a database covers its tables. The name "*"
// covers the resources of its own type only. ALL implies every operation; every operation implies DESCRIBE,
// except where Kafka's does not. A rule on a topic or on Kafka's cluster covers no table.
#pragma once

#include <array>
#include <functional>
#include <string>
#include <unordered_map>
#include <vector>

#include "auth/acl.h"
#include "auth/session.h"

namespace strom::auth {

// A set of operations, with bit `Operation` for each.
using Operations = uint16_t;
inline constexpr Operations kEveryOperation = 0xFFFF;
constexpr bool contains(Operations set, Operation operation) {
  return (set >> static_cast<unsigned>(operation) & 1U) != 0;
}
constexpr Operations bit_of(Operation operation) {
  return static_cast<Operations>(1U << static_cast<unsigned>(operation));
}
// What operations on a table or on the cluster allow on the resources of Kafka that it covers: describing and
// altering include the settings.
Operations with_config_operations(Operations operations);

// The tables on which a session has an operation.
struct Grants {
  bool all = false;                           // every table; the lists are then empty
  std::vector<std::string> databases = {};    // every table of these, sorted
  std::vector<model::TablePath> tables = {};  // outside those databases, sorted
};

class AclIndex {
 public:
  AclIndex() = default;
  // `ignore_case`: principals match regardless of ASCII case.
  AclIndex(std::vector<Acl> acls, bool ignore_case);

  // Sorted, without duplicates.
  const std::vector<Acl>& acls() const { return acls_; }
  // What the rules allow the session's principal from its host. Super users and internal sessions are not
  // special here.
  Operations allowed(const Session& session, const Resource& resource) const;
  Grants grants(const Session& session, Operation operation) const;
  // Whether a rule on any topic or topic prefix allows the operation.
  bool allows_some_topic(const Session& session, Operation operation) const;

 private:
  struct TextHash {
    using is_transparent = void;
    size_t operator()(std::string_view text) const { return std::hash<std::string_view>{}(text); }
  };
  template <class T>
  using ByText = std::unordered_map<std::string, T, TextHash, std::equal_to<>>;
  struct Entry {
    Operations any_host = 0;
    ByText<Operations> by_host;

    Operations from(std::string_view host) const;
  };
  // Of one principal, by resource type and name.
  struct Rules {
    std::array<ByText<Entry>, kResourceTypes.size()> by_type;

    const ByText<Entry>& of(ResourceType type) const;
    Operations on(ResourceType type, std::string_view name, std::string_view host) const;
    Operations on_prefixes(ResourceType type, std::string_view name, std::string_view host) const;
    Operations covering(const Resource& resource, std::string_view host) const;
  };

  std::string key_of(std::string_view type, std::string_view name) const;
  // The principal's own rules and those for every principal; null where there are none.
  std::array<const Rules*, 2> rules_of(const Session& session) const;

  std::vector<Acl> acls_;
  bool ignore_case_ = false;
  ByText<Rules> by_principal_;
  Rules everyone_;
};

}  // namespace strom::auth
