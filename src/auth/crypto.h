// The cryptographic primitives of the SASL mechanisms, from OpenSSL. Binary values are std::string. Any
// thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace strom::auth {

enum class Hash : uint8_t { kSha256, kSha512 };

constexpr size_t digest_size(Hash hash) { return hash == Hash::kSha256 ? 32 : 64; }
std::string digest(Hash hash, std::string_view data);
std::string hmac(Hash hash, std::string_view key, std::string_view data);
std::string pbkdf2(Hash hash, std::string_view password, std::string_view salt, int32_t iterations);

// From OpenSSL's cryptographic generator.
std::string random_bytes(size_t count);
std::string random_hex(size_t bytes);

// The time taken depends only on the lengths.
bool equal_in_constant_time(std::string_view left, std::string_view right);

std::string to_base64(std::string_view bytes);
// Nothing unless `text` is canonical, padded base64.
std::optional<std::string> from_base64(std::string_view text);

}  // namespace strom::auth
