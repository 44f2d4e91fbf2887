#include "objectstore/digests.h"

#include <memory>

#include <isa-l/crc64.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>

#include "auth/crypto.h"
#include "base/check.h"

namespace strom::objectstore {
namespace {

uint8_t* output_of(std::string& text) { return reinterpret_cast<uint8_t*>(text.data()); }

// MD5 protects against corruption here, so it is also taken where OpenSSL prefers approved algorithms.
std::string md5(ByteView bytes) {
  static const EVP_MD* const kMd5 = EVP_MD_fetch(nullptr, "MD5", "-fips");
  std::string digest(16, '\0');
  if (kMd5 == nullptr ||
      EVP_Digest(bytes.data(), bytes.size(), output_of(digest), nullptr, kMd5, nullptr) != 1)
    return {};
  return digest;
}

}  // namespace

std::string_view checksum_name(Checksum checksum) {
  if (checksum == Checksum::kMd5) return "MD5";
  return checksum == Checksum::kCrc64 ? "CRC64" : "CRC32C";
}

std::string checksum_header(uint32_t crc32c) {
  std::string bytes;
  for (int shift = 24; shift >= 0; shift -= 8) bytes += static_cast<char>(crc32c >> shift);
  return auth::to_base64(bytes);
}

std::string checksum_header(Checksum checksum, ByteView bytes, uint32_t crc32c) {
  if (checksum == Checksum::kCrc32c) return checksum_header(crc32c);
  if (checksum == Checksum::kMd5) return auth::to_base64(md5(bytes));
  const uint64_t crc = crc64(bytes);
  std::string little_endian;
  for (int shift = 0; shift < 64; shift += 8) little_endian += static_cast<char>(crc >> shift);
  return auth::to_base64(little_endian);
}

uint64_t crc64_xz(ByteView bytes) { return crc64_ecma_refl(0, bytes.data(), bytes.size()); }

std::string hmac_sha1(std::string_view key, std::string_view data) {
  std::string digest(20, '\0');
  const uint8_t* done = HMAC(EVP_sha1(), key.data(), static_cast<int>(key.size()), as_bytes(data).data(),
                             data.size(), output_of(digest), nullptr);
  STROM_CHECK(done != nullptr, "OpenSSL failed to compute an HMAC");
  return digest;
}

std::optional<std::string> sign_rs256(std::string_view pem, std::string_view data) {
  if (pem.empty()) return std::nullopt;
  const std::unique_ptr<BIO, decltype(&BIO_free)> input(
      BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), BIO_free);
  // Without this callback, OpenSSL would ask for a passphrase on the terminal.
  const auto no_passphrase = [](char*, int, int, void*) { return -1; };
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      PEM_read_bio_PrivateKey(input.get(), nullptr, no_passphrase, nullptr), EVP_PKEY_free);
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  if (key != nullptr && EVP_PKEY_is_a(key.get(), "RSA") == 1) {
    auto size = static_cast<size_t>(EVP_PKEY_get_size(key.get()));
    std::string signature(size, '\0');
    if (EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, key.get()) == 1 &&
        EVP_DigestSign(context.get(), output_of(signature), &size, as_bytes(data).data(), data.size()) == 1)
      return signature.substr(0, size);
  }
  ERR_clear_error();
  return std::nullopt;
}

}  // namespace strom::objectstore
