#include "sql/flight/logins.h"

#include <array>

#include <fmt/ranges.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>

namespace strom::sql {

using client::BasicCredentials;

Result<BasicCredentials> FlightLogins::identify(std::string_view header) {
  if (auto credentials = client::parse_basic_credentials(header)) {
    STROM_TRY(verify_(*credentials));
    return *std::move(credentials);
  }
  const auto token = client::authorization_token(header, "Bearer");
  if (!token)
    return make_error(ErrorCode::kAuthenticate, "this server requires a login; set a username and password");
  const std::scoped_lock lock(mutex_);
  for (const auto& [user, login] : logins_) {
    if (login.token.size() == token->size() &&
        CRYPTO_memcmp(login.token.data(), token->data(), token->size()) == 0)
      return login.credentials;
  }
  return make_error(ErrorCode::kAuthenticate, "the bearer token is no longer valid; log in again");
}

Result<std::string> FlightLogins::issue_token(const BasicCredentials& credentials) {
  std::array<uint8_t, 32> random{};
  if (RAND_bytes(random.data(), static_cast<int>(random.size())) != 1)
    return make_error(ErrorCode::kUnknownServerError, "failed to generate a random token");
  const std::scoped_lock lock(mutex_);
  Login& login = logins_[credentials.user];
  if (login.credentials != credentials) login = {credentials, fmt::format("{:02x}", fmt::join(random, ""))};
  return login.token;
}

void FlightLogins::forget(const BasicCredentials& credentials) {
  const std::scoped_lock lock(mutex_);
  const auto found = logins_.find(credentials.user);
  if (found != logins_.end() && found->second.credentials == credentials) logins_.erase(found);
}

}  // namespace strom::sql
