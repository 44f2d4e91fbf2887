#include "auth/sasl_client.h"

#include <charconv>

#include "auth/scram.h"
#include "base/display_text.h"

namespace strom::auth {
namespace {

using NextToken = Result<std::optional<std::string>>;

// A server must not make the proof cheap to attack, or the client spin.
constexpr int32_t kMaxClientIterations = 1 << 20;

class PlainClient final : public SaslClient {
 public:
  explicit PlainClient(ClientLogin login) : login_(std::move(login)) {}
  std::string_view mechanism() const override { return name_of(Mechanism::kPlain); }
  std::string first_token() override { return '\0' + login_.user + '\0' + login_.password; }
  NextToken next(std::string_view) override { return std::optional<std::string>(); }

 private:
  ClientLogin login_;
};

class ScramClient final : public SaslClient {
 public:
  ScramClient(Mechanism mechanism, ClientLogin login)
      : mechanism_(mechanism),
        password_(std::move(login.password)),
        nonce_(random_hex(16)),
        first_bare_(fmt::format("n={},r={}", escape_sasl_name(login.user), nonce_)) {}

  std::string_view mechanism() const override { return name_of(mechanism_); }
  std::string first_token() override { return "n,," + first_bare_; }
  NextToken next(std::string_view challenge) override {
    return server_signature_.empty() ? prove(challenge) : verify_server(challenge);
  }

 private:
  Error failure(std::string_view reason) const {
    return make_error(ErrorCode::kAuthenticate, "{} login failed: {}", mechanism(), reason);
  }

  NextToken prove(std::string_view server_first) {
    std::string_view rest = server_first;
    const auto nonce = take_attribute(rest, 'r');
    const auto salt = from_base64(take_attribute(rest, 's').value_or(""));
    const std::string_view count = take_attribute(rest, 'i').value_or("");
    int32_t iterations = 0;
    const auto parsed = std::from_chars(count.begin(), count.end(), iterations);
    if (!nonce || !salt || salt->empty() || parsed.ec != std::errc() || parsed.ptr != count.end()) {
      return failure("the server's challenge is malformed");
    }
    if (nonce->size() <= nonce_.size() || !nonce->starts_with(nonce_)) {
      return failure("the server's nonce does not extend the client's");
    }
    if (iterations < kScramIterations || iterations > kMaxClientIterations) {
      return failure(fmt::format("the server asks for {} iterations; expected {} to {}", iterations,
                                 kScramIterations, kMaxClientIterations));
    }
    const Hash hash = hash_of(mechanism_);
    const ScramKeys keys = derive_keys(hash, password_, *salt, iterations);
    const std::string without_proof = fmt::format("c={},r={}", to_base64("n,,"), *nonce);
    const std::string transcript = fmt::format("{},{},{}", first_bare_, server_first, without_proof);
    server_signature_ = hmac(hash, keys.verifier.server_key, transcript);
    const std::string proof = exclusive_or(keys.client_key, hmac(hash, keys.verifier.stored_key, transcript));
    return std::optional(without_proof + ",p=" + to_base64(proof));
  }

  NextToken verify_server(std::string_view server_final) const {
    const auto signature = from_base64(take_attribute(server_final, 'v').value_or(""));
    if (signature && equal_in_constant_time(*signature, server_signature_))
      return std::optional<std::string>();
    return failure("the server's signature is wrong, so it does not have this user's verifier");
  }

  Mechanism mechanism_;
  std::string password_;
  std::string nonce_;
  std::string first_bare_;
  std::string server_signature_;  // expected; empty until the proof is sent
};

}  // namespace

Result<std::unique_ptr<SaslClient>> make_sasl_client(ClientLogin login) {
  const auto mechanism = find_mechanism(login.mechanism);
  if (!mechanism) {
    return make_error(ErrorCode::kAuthenticate,
                      "invalid SASL mechanism '{}'; valid values: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512",
                      excerpt(login.mechanism));
  }
  if (login.user.empty() || login.password.empty()) {
    return make_error(ErrorCode::kAuthenticate,
                      "a SASL login needs a user name and a password, but the {} is empty",
                      login.user.empty() ? "user name" : "password");
  }
  if (*mechanism == Mechanism::kPlain) return std::unique_ptr<SaslClient>(new PlainClient(std::move(login)));
  return std::unique_ptr<SaslClient>(new ScramClient(*mechanism, std::move(login)));
}

}  // namespace strom::auth
