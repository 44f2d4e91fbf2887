// SASL mechanism names, SCRAM verifiers and the syntax of SCRAM messages (RFC 5802), shared by the client and
// server halves. Passwords are compared as bytes, without SASLprep. Pure; any thread.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>

#include "auth/crypto.h"
#include "base/result.h"

namespace strom::auth {

enum class Mechanism : uint8_t { kPlain, kScramSha256, kScramSha512 };

std::string_view name_of(Mechanism mechanism);
// Ignores case.
std::optional<Mechanism> find_mechanism(std::string_view name);
constexpr Hash hash_of(Mechanism scram) {
  return scram == Mechanism::kScramSha512 ? Hash::kSha512 : Hash::kSha256;
}

// The same for all users whose verifiers Strom derives, so that the time of a login does not tell whether the
// user exists.
inline constexpr int32_t kScramIterations = 4096;
inline constexpr size_t kSaltBytes = 16;
// The limits for verifiers that Kafka clients derive.
inline constexpr int32_t kMaxScramIterations = 16384;
inline constexpr size_t kMaxSaltBytes = 256;
inline constexpr size_t kMaxPasswordBytes = 1024;

// What a server stores in place of a password.
struct Verifier {
  std::string salt;
  int32_t iterations = kScramIterations;
  std::string stored_key;
  std::string server_key;

  friend bool operator==(const Verifier&, const Verifier&) = default;
  // kInvalidConfig unless the sizes and the iteration count are those that make_verifiers() produces.
  Status validate(Hash hash) const;
  // The same, but accepts any salt and iteration count within the limits for Kafka clients.
  Status validate_imported(Hash hash) const;
  // A user whom a Kafka client has created may lack a mechanism.
  bool absent() const { return stored_key.empty(); }
};

// Indexed by Hash.
using Verifiers = std::array<Verifier, 2>;

struct ScramKeys {
  std::string client_key;
  Verifier verifier;
};

// `salted_password` is the result of PBKDF2.
ScramKeys keys_of(Hash hash, std::string_view salted_password, std::string salt, int32_t iterations);
// Each takes a few milliseconds of CPU time.
ScramKeys derive_keys(Hash hash, std::string_view password, std::string salt, int32_t iterations);
Verifiers make_verifiers(std::string_view password, const std::string& salt);

// kInvalidConfig; the message never contains the password.
Status validate_password(std::string_view password);

// Of two values of equal length.
std::string exclusive_or(std::string left, std::string_view right);

// Removes the attribute `name=value` and its comma from the front of a message. Nothing if the message starts
// with another attribute.
std::optional<std::string_view> take_attribute(std::string_view& message, char name);
// "," and "=" in a user name are sent as "=2C" and "=3D".
std::string escape_sasl_name(std::string_view name);
std::optional<std::string> unescape_sasl_name(std::string_view text);

}  // namespace strom::auth
