#include "http/origin.h"

#include <algorithm>

#include <arpa/inet.h>
#include <fmt/format.h>

#include "base/options_value.h"

namespace strom::http {

namespace {

// "Example.com.:80" is "example.com", "[::1]:80" is "::1".
std::string host_without_port(std::string_view authority) {
  const size_t colon = authority.rfind(':');
  if (colon != std::string_view::npos &&
      authority.find_first_not_of("0123456789", colon + 1) == std::string_view::npos) {
    authority = authority.substr(0, colon);
  }
  if (authority.starts_with('[') && authority.ends_with(']'))
    authority = authority.substr(1, authority.size() - 2);
  if (authority.ends_with('.')) authority.remove_suffix(1);
  return to_lower(authority);
}

bool is_ip_address(const std::string& host) {
  in6_addr address{};
  return inet_pton(AF_INET, host.c_str(), &address) == 1 || inet_pton(AF_INET6, host.c_str(), &address) == 1;
}

// Programs other than browsers send neither header. Sec-Fetch-Site comes first because it also holds behind a
// proxy that rewrites Host.
bool is_same_origin(const Request& request, std::string_view host) {
  if (const auto site = request.header("sec-fetch-site")) return site == "same-origin" || site == "none";
  const auto origin = request.header("origin");
  return !origin || origin == fmt::format("http://{}", host) || origin == fmt::format("https://{}", host);
}

}  // namespace

OriginPolicy::OriginPolicy(const std::vector<std::string>& host_names) {
  for (const std::string& name : host_names) {
    if (!name.empty()) host_names_.push_back(host_without_port(name));
  }
}

bool OriginPolicy::allows(const std::string& host) const {
  return host == "localhost" || host.ends_with(".localhost") || is_ip_address(host) ||
         std::ranges::any_of(host_names_,
                             [&](const std::string& name) { return name == host || name == "*"; });
}

std::optional<Response> OriginPolicy::check(const Request& request) const {
  const std::string_view host = request.header("host").value_or("");
  if (!allows(host_without_port(host))) {
    return error_response(
        403, fmt::format("host '{}' is not allowed; use localhost or an IP address, or add the name to "
                         "strom.http.allowed-hosts",
                         host));
  }
  if (request.method != "GET" && request.method != "HEAD" && !is_same_origin(request, host))
    return error_response(403, fmt::format("cross-origin {} requests are not allowed", request.method));
  return std::nullopt;
}

}  // namespace strom::http
