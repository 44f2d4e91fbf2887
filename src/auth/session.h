// Session: the principal on whose behalf a request runs. A value; any thread.
// Upstream counterparts: rpc/netty/server/Session, security/acl/FlussPrincipal.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace strom::auth {

struct Session {
  std::string principal_name = "ANONYMOUS";
  std::string principal_type = "User";
  bool internal = false;  // a server of the cluster, or this process: exempt from ACLs and quotas
  std::string host = {};  // IP address of the client, without port
  // After a password login: the account's ID. The session ends when no account of this name has that ID.
  std::optional<int64_t> account = std::nullopt;

  // "User:alice"
  std::string principal() const { return principal_type + ":" + principal_name; }
};

}  // namespace strom::auth
