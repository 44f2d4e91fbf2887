// Issues certificates for local clusters and tests: ECDSA P-256, in PEM. Not a replacement for a real CA.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "base/result.h"

namespace strom::tls {

struct Identity {
  std::string certificate;
  std::string key;
};

// A self-signed CA, valid from an hour ago.
Result<Identity> make_authority(const std::string& name, std::chrono::seconds validity);
// For use as a server and as a client. `hosts` are DNS names or IP addresses.
Result<Identity> issue(const Identity& authority, const std::string& name,
                       const std::vector<std::string>& hosts, std::chrono::seconds validity);

}  // namespace strom::tls
