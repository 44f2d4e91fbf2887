// Tells the addresses that only this machine can reach. Pure; any thread.
#pragma once

#include <string>

#include "auth/acl.h"

namespace strom::auth {

inline bool is_loopback_host(const std::string& host) {
  const std::string ip = canonical_ip(host).value_or("");
  return host == "localhost" || ip == "::1" || ip.starts_with("127.");
}

}  // namespace strom::auth
