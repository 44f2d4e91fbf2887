#include "auth/crypto.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include "base/bytes.h"
#include "base/check.h"

namespace strom::auth {
namespace {

// With EVP_sha256(), OpenSSL would search its providers for each digest, which costs more than a short one.
const EVP_MD* algorithm_of(Hash hash) {
  static const EVP_MD* const kSha256 = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  static const EVP_MD* const kSha512 = EVP_MD_fetch(nullptr, "SHA512", nullptr);
  STROM_CHECK(kSha256 != nullptr && kSha512 != nullptr, "OpenSSL has no SHA-256 or SHA-512");
  return hash == Hash::kSha256 ? kSha256 : kSha512;
}

uint8_t* writable_bytes(std::string& text) { return reinterpret_cast<uint8_t*>(text.data()); }

int size_as_int(std::string_view text) { return static_cast<int>(text.size()); }

}  // namespace

std::string digest(Hash hash, std::string_view data) {
  std::string out(digest_size(hash), '\0');
  const int done =
      EVP_Digest(data.data(), data.size(), writable_bytes(out), nullptr, algorithm_of(hash), nullptr);
  STROM_CHECK(done == 1, "OpenSSL failed to compute a digest");
  return out;
}

std::string hmac(Hash hash, std::string_view key, std::string_view data) {
  std::string out(digest_size(hash), '\0');
  const uint8_t* done = HMAC(algorithm_of(hash), key.empty() ? "" : key.data(), size_as_int(key),
                             as_bytes(data).data(), data.size(), writable_bytes(out), nullptr);
  STROM_CHECK(done != nullptr, "OpenSSL failed to compute an HMAC");
  return out;
}

std::string pbkdf2(Hash hash, std::string_view password, std::string_view salt, int32_t iterations) {
  std::string out(digest_size(hash), '\0');
  const char* const text = password.data();  // with a length, so it needs no terminator
  const int done = PKCS5_PBKDF2_HMAC(text, size_as_int(password), as_bytes(salt).data(), size_as_int(salt),
                                     iterations, algorithm_of(hash), size_as_int(out), writable_bytes(out));
  STROM_CHECK(done == 1, "OpenSSL failed to derive a key");
  return out;
}

std::string random_bytes(size_t count) {
  std::string out(count, '\0');
  const int done = RAND_bytes(writable_bytes(out), size_as_int(out));
  STROM_CHECK(done == 1, "OpenSSL failed to generate random bytes");
  return out;
}

std::string random_hex(size_t bytes) { return to_hex(as_bytes(random_bytes(bytes))); }

bool equal_in_constant_time(std::string_view left, std::string_view right) {
  return left.size() == right.size() && CRYPTO_memcmp(left.data(), right.data(), left.size()) == 0;
}

std::string to_base64(std::string_view bytes) {
  std::string out((bytes.size() + 2) / 3 * 4 + 1, '\0');  // OpenSSL appends a NUL
  out.resize(
      static_cast<size_t>(EVP_EncodeBlock(writable_bytes(out), as_bytes(bytes).data(), size_as_int(bytes))));
  return out;
}

std::optional<std::string> from_base64(std::string_view text) {
  if (text.empty()) return std::string();
  if (text.size() % 4 != 0) return std::nullopt;
  std::string out(text.size() / 4 * 3, '\0');
  if (EVP_DecodeBlock(writable_bytes(out), as_bytes(text).data(), size_as_int(text)) < 0) return std::nullopt;
  out.resize(out.size() - (text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0));
  // OpenSSL tolerates white space and stray padding.
  if (to_base64(out) != text) return std::nullopt;
  return out;
}

}  // namespace strom::auth
