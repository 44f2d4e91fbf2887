#include "client/basic_credentials.h"

#include "auth/crypto.h"
#include "base/options_value.h"

namespace strom::client {

namespace {

// Some clients omit the padding.
std::optional<std::string> decode_basic_token(std::string_view text) {
  for (int i = 0; i < 2 && text.ends_with('='); ++i) text.remove_suffix(1);
  if (text.ends_with('=')) return std::nullopt;
  return auth::from_base64(std::string(text).append((4 - text.size() % 4) % 4, '='));
}

}  // namespace

std::optional<std::string_view> authorization_token(std::string_view header, std::string_view scheme) {
  const size_t space = header.find(' ');
  if (header.size() > kMaxAuthorizationBytes || space == std::string_view::npos) return std::nullopt;
  if (to_lower(header.substr(0, space)) != to_lower(scheme)) return std::nullopt;
  return trim(header.substr(space));
}

std::optional<BasicCredentials> parse_basic_credentials(std::string_view header) {
  const auto token = authorization_token(header, "Basic");
  const auto text = token ? decode_basic_token(*token) : std::nullopt;
  if (!text || text->contains('\0')) return std::nullopt;
  const size_t colon = text->find(':');
  if (colon == 0 || colon == std::string::npos) return std::nullopt;
  return BasicCredentials{text->substr(0, colon), text->substr(colon + 1)};
}

}  // namespace strom::client
