// The Authorization header of HTTP Basic authentication (RFC 7617), which the HTTP API and Flight SQL accept.
// Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace strom::client {

inline constexpr size_t kMaxAuthorizationBytes = 4096;

struct BasicCredentials {
  std::string user;
  std::string password;
  friend bool operator==(const BasicCredentials&, const BasicCredentials&) = default;
};

// What follows `scheme` in the header's value. Nothing for another scheme, or a value over the limit.
std::optional<std::string_view> authorization_token(std::string_view header, std::string_view scheme);

// Nothing unless the value is `Basic BASE64(user:password)`, with a user and without NUL bytes. The padding
// is optional, since Go's Flight client omits it.
std::optional<BasicCredentials> parse_basic_credentials(std::string_view header);

}  // namespace strom::client
