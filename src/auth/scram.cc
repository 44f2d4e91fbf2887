#include "auth/scram.h"

#include "base/options_value.h"

namespace strom::auth {
namespace {

constexpr std::array<std::string_view, 3> kMechanismNames = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"};

}  // namespace

std::string_view name_of(Mechanism mechanism) { return kMechanismNames.at(static_cast<size_t>(mechanism)); }

std::optional<Mechanism> find_mechanism(std::string_view name) {
  for (size_t i = 0; i < kMechanismNames.size(); ++i) {
    if (to_lower(name) == to_lower(kMechanismNames[i])) return static_cast<Mechanism>(i);
  }
  return std::nullopt;
}

Status Verifier::validate(Hash hash) const {
  const size_t size = digest_size(hash);
  if (salt.size() == kSaltBytes && iterations == kScramIterations && stored_key.size() == size &&
      server_key.size() == size) {
    return {};
  }
  return make_error(
      ErrorCode::kInvalidConfig,
      "invalid SCRAM verifier with {} iterations, a salt of {} bytes and keys of {} and {} bytes; "
      "expected {} iterations, a salt of {} bytes and keys of {} bytes",
      iterations, salt.size(), stored_key.size(), server_key.size(), kScramIterations, kSaltBytes, size);
}

Status Verifier::validate_imported(Hash hash) const {
  const size_t size = digest_size(hash);
  if (!salt.empty() && salt.size() <= kMaxSaltBytes && iterations >= kScramIterations &&
      iterations <= kMaxScramIterations && stored_key.size() == size && server_key.size() == size) {
    return {};
  }
  return make_error(
      ErrorCode::kInvalidConfig,
      "invalid SCRAM verifier with {} iterations, a salt of {} bytes and keys of {} and {} bytes; "
      "expected {} to {} iterations, a salt of 1 to {} bytes and keys of {} bytes",
      iterations, salt.size(), stored_key.size(), server_key.size(), kScramIterations, kMaxScramIterations,
      kMaxSaltBytes, size);
}

ScramKeys derive_keys(Hash hash, std::string_view password, std::string salt, int32_t iterations) {
  const std::string salted = pbkdf2(hash, password, salt, iterations);
  return keys_of(hash, salted, std::move(salt), iterations);
}

ScramKeys keys_of(Hash hash, std::string_view salted_password, std::string salt, int32_t iterations) {
  ScramKeys keys{.client_key = hmac(hash, salted_password, "Client Key"), .verifier = {}};
  keys.verifier = {.salt = std::move(salt),
                   .iterations = iterations,
                   .stored_key = digest(hash, keys.client_key),
                   .server_key = hmac(hash, salted_password, "Server Key")};
  return keys;
}

Verifiers make_verifiers(std::string_view password, const std::string& salt) {
  return {derive_keys(Hash::kSha256, password, salt, kScramIterations).verifier,
          derive_keys(Hash::kSha512, password, salt, kScramIterations).verifier};
}

Status validate_password(std::string_view password) {
  if (!password.empty() && password.size() <= kMaxPasswordBytes && !password.contains('\0')) return {};
  return make_error(ErrorCode::kInvalidConfig, "invalid password; expected 1 to {} bytes without NUL",
                    kMaxPasswordBytes);
}

std::string exclusive_or(std::string left, std::string_view right) {
  STROM_CHECK(left.size() == right.size(), "operands of {} and {} bytes", left.size(), right.size());
  for (size_t i = 0; i < left.size(); ++i) left[i] = static_cast<char>(left[i] ^ right[i]);
  return left;
}

std::optional<std::string_view> take_attribute(std::string_view& message, char name) {
  if (message.size() < 2 || message[0] != name || message[1] != '=') return std::nullopt;
  const size_t end = std::min(message.find(','), message.size());
  const std::string_view value = message.substr(2, end - 2);
  message.remove_prefix(std::min(end + 1, message.size()));
  return value;
}

std::string escape_sasl_name(std::string_view name) {
  std::string text;
  for (const char c : name) {
    if (c == ',' || c == '=') {
      text += c == ',' ? "=2C" : "=3D";
    } else {
      text += c;
    }
  }
  return text;
}

std::optional<std::string> unescape_sasl_name(std::string_view text) {
  std::string name;
  while (!text.empty()) {
    const bool escaped = text.front() == '=';
    if (escaped && !text.starts_with("=2C") && !text.starts_with("=3D")) return std::nullopt;
    name += text.starts_with("=2C") ? ',' : text.front();
    text.remove_prefix(escaped ? 3 : 1);
  }
  return name;
}

}  // namespace strom::auth
