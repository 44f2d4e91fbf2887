// Keeps other web sites from using a visitor's browser against this server: the Host check stops DNS
// rebinding, and the origin check stops cross-site POST requests. Pure; any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "http/message.h"

namespace strom::http {

class OriginPolicy {
 public:
  // IP addresses, localhost and its subdomains are always allowed. The name "*" allows all hosts. Ports are
  // ignored.
  explicit OriginPolicy(const std::vector<std::string>& host_names);

  // The 403 response, unless the request is allowed.
  std::optional<Response> check(const Request& request) const;

 private:
  bool allows(const std::string& host) const;

  std::vector<std::string> host_names_;
};

}  // namespace strom::http
