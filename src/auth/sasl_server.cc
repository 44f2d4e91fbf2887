#include "auth/sasl_server.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/display_text.h"

namespace strom::auth {
namespace {

constexpr std::string_view kOtherIdentity =
    "the authorization identity must be empty or equal to the user name";

}  // namespace

Result<SaslServer::Step> SaslServer::step(std::string_view mechanism, std::string_view token) {
  Result<Step> step = advance(mechanism, token);
  // Fluss clients repeat a retriable login for as long as it fails, which would hide a lockout.
  if (!step.ok()) return Error{ErrorCode::kAuthenticate, step.error().message};
  if (step->session) step->session->internal = access_.is_internal(listener_, *step->session);
  return step;
}

Result<SaslServer::Step> SaslServer::step_as(std::string_view user, std::string_view token) {
  if (!scram_) return scram_first(Mechanism::kScramSha256, token, std::string(user));
  return scram_final(*std::exchange(scram_, std::nullopt), token);
}

Result<SaslServer::Step> SaslServer::advance(std::string_view mechanism, std::string_view token) {
  const auto& enabled = access_.config().mechanisms;
  const auto found = find_mechanism(mechanism);
  const bool own =
      found == Mechanism::kPlain && token.starts_with('\0' + access_.process_login().user + '\0');
  if (!found || (!own && std::ranges::count(enabled, *found) == 0)) {
    std::vector<std::string_view> names;
    names.reserve(enabled.size());
    for (const Mechanism one : enabled) names.push_back(name_of(one));
    return reject("", fmt::format("listener {} does not accept the mechanism '{}'; valid values: {}",
                                  listener_, excerpt(mechanism), fmt::join(names, ", ")));
  }
  if (!scram_) return *found == Mechanism::kPlain ? plain(token) : scram_first(*found, token);
  const Scram scram = *std::exchange(scram_, std::nullopt);
  if (scram.mechanism != *found) return reject(scram.user, "the mechanism changed during the login");
  return scram_final(scram, token);
}

Error SaslServer::reject(std::string_view user, std::string reason) {
  access_.record_rejected_login({listener_, peer_, user}, reason);
  return {ErrorCode::kAuthenticate, "authentication failed: " + std::move(reason)};
}

// authorization identity NUL user NUL password
Result<SaslServer::Step> SaslServer::plain(std::string_view token) {
  if (std::ranges::count(token, '\0') != 2) {
    return reject("", "malformed PLAIN token; expected three fields separated by NUL");
  }
  const size_t first = token.find('\0');
  const size_t second = token.rfind('\0');
  const std::string_view user = token.substr(first + 1, second - first - 1);
  const std::string_view password = token.substr(second + 1);
  if (user.empty() || password.empty()) return reject(user, "the user name or the password is empty");
  if (first != 0 && token.substr(0, first) != user) return reject(user, std::string(kOtherIdentity));
  Session session = STROM_TRY(access_.log_in(listener_, peer_, user, password));
  return Step{.challenge = "", .session = std::move(session)};
}

// n,[a=identity],n=user,r=nonce[,extensions]
Result<SaslServer::Step> SaslServer::scram_first(Mechanism mechanism, std::string_view token,
                                                 std::optional<std::string> user) {
  if (token.starts_with("p=")) return reject("", "SCRAM channel binding is not supported");
  const size_t header_end = token.find(',', 2);
  const bool has_header =
      (token.starts_with("n,") || token.starts_with("y,")) && header_end != std::string_view::npos;
  const std::string_view bare = has_header ? token.substr(header_end + 1) : "";
  std::string_view rest = bare;
  const std::string_view escaped_user = take_attribute(rest, 'n').value_or("");
  if (!user) user = unescape_sasl_name(escaped_user);
  const std::string_view client_nonce = take_attribute(rest, 'r').value_or("");
  if (!user || user->empty() || client_nonce.empty()) return reject("", "malformed first SCRAM message");
  const std::string_view identity = token.substr(2, header_end - 2);
  if (!identity.empty() && identity != fmt::format("a={}", escaped_user)) {
    return reject(*user, std::string(kOtherIdentity));
  }
  Scram scram{.mechanism = mechanism,
              .user = *user,
              .header = std::string(token.substr(0, header_end + 1)),
              .client_nonce = std::string(client_nonce),
              .nonce = std::string(client_nonce) + random_hex(16),
              .transcript = "",
              .verifier = access_.users()->verifier(listener_, *user, hash_of(mechanism))};
  std::string challenge =
      fmt::format("r={},s={},i={}", scram.nonce, to_base64(scram.verifier.salt), scram.verifier.iterations);
  scram.transcript = fmt::format("{},{},", bare, challenge);
  scram_ = std::move(scram);
  return Step{.challenge = std::move(challenge)};
}

// c=header,r=nonce[,extensions],p=proof
Result<SaslServer::Step> SaslServer::scram_final(const Scram& scram, std::string_view token) {
  const Hash hash = hash_of(scram.mechanism);
  const size_t proof_at = token.rfind(",p=");
  const auto proof =
      proof_at == std::string_view::npos ? std::nullopt : from_base64(token.substr(proof_at + 3));
  std::string_view rest = token;
  const bool same_header = take_attribute(rest, 'c') == to_base64(scram.header);
  const auto nonce = take_attribute(rest, 'r');
  // Older versions of librdkafka send their own part twice. The proof covers the nonce in either form.
  const bool same_nonce = nonce == scram.nonce || nonce == scram.client_nonce + scram.nonce;
  if (!proof || proof->size() != digest_size(hash) || !same_header || !same_nonce) {
    return reject(scram.user, "malformed final SCRAM message");
  }
  const std::string transcript = scram.transcript + std::string(token.substr(0, proof_at));
  // Checked against the current verifier: the password may have changed since the first step.
  std::string server_key;
  const auto proves = [&](const Verifier& verifier) {
    server_key = verifier.server_key;
    const std::string client_key = exclusive_or(*proof, hmac(hash, verifier.stored_key, transcript));
    return equal_in_constant_time(digest(hash, client_key), verifier.stored_key);
  };
  Session session = STROM_TRY(access_.log_in_with({listener_, peer_, scram.user}, hash, proves));
  return Step{.challenge = "v=" + to_base64(hmac(hash, server_key, transcript)),
              .session = std::move(session)};
}

}  // namespace strom::auth
