// The metadata nodes of ACLs and users: paths and JSON. Pure; any thread.
// Format: docs/formats/access-control.md. Upstream counterparts: ZkData.ResourceAclNode,
// ResourceAclJsonSerde.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "auth/acl.h"
#include "auth/users.h"
#include "model/node_paths.h"

namespace strom::auth {

inline constexpr std::string_view kUsersPath = model::node_paths::kUsers;
inline constexpr std::string_view kOwnAclsPath =
    model::node_paths::kOwnAcls;  // on the resource types that Fluss lacks
inline constexpr std::string_view kAccessChangesPath = model::node_paths::kAccessChanges;

std::string acl_type_path(ResourceType type);
std::string acl_path(const Resource& resource);
std::string user_path(std::string_view name);
// Nothing if the path is of another kind.
std::optional<Resource> parse_acl_path(std::string_view path);
std::optional<std::string> parse_user_path(std::string_view path);

// The rules of one resource.
std::string acls_to_json(const std::set<Acl>& acls);
Result<std::set<Acl>> parse_acls(const Resource& resource, std::string_view json);

std::string account_to_json(const Account& account);
Result<Account> parse_account(std::string_view json);

// The node that every change of ACLs or users rewrites, and that all servers watch.
struct AccessChanges {
  static constexpr size_t kMaxPaths = 256;

  std::string salt_key;                 // see ConfiguredAccounts
  int64_t sequence = 0;                 // number of node changes so far
  std::vector<std::string> paths = {};  // of the latest of them, oldest first

  friend bool operator==(const AccessChanges&, const AccessChanges&) = default;
  void add(std::string path);
  // The paths that changed after `known`; nothing if the list does not reach back that far.
  std::optional<std::set<std::string>> since(const AccessChanges& known) const;

  std::string to_json() const;
  static Result<AccessChanges> parse_json(std::string_view json);
};

}  // namespace strom::auth
