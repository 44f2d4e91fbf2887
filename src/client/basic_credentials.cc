#include "client/basic_credentials.h"

#include <algorithm>
#include <cstdint>

#include "base/options_value.h"

namespace strom::client {

namespace {

std::optional<std::string> decode_basic_token(std::string_view text) {
  constexpr std::string_view kDigits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  for (int i = 0; i < 2 && text.ends_with('='); ++i) text.remove_suffix(1);
  if (text.size() % 4 == 1) return std::nullopt;
  std::string decoded;
  uint32_t bits = 0;
  unsigned count = 0;
  for (const char c : text) {
    const size_t digit = kDigits.find(c);
    if (digit == std::string_view::npos) return std::nullopt;
    bits = (bits & 0xffU) << 6U | static_cast<uint32_t>(digit);
    count += 6;
    if (count < 8) continue;
    count -= 8;
    decoded += static_cast<char>(bits >> count & 0xffU);
  }
  return decoded;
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
