// The checksums that stores verify, and the signatures of their logins. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace strom::objectstore {

enum class Checksum : uint8_t { kCrc32c, kCrc64, kMd5 };
std::string_view checksum_name(Checksum checksum);

// The value of the checksum's header, in base64. `crc32c` is that of `bytes`.
std::string checksum_header(Checksum checksum, ByteView bytes, uint32_t crc32c);
std::string checksum_header(uint32_t crc32c);

// CRC-64/NVME, which Azure uses. It is defined in aws_checksum.cc.
uint64_t crc64(ByteView bytes);
// CRC-64/XZ, which OSS and COS report.
uint64_t crc64_xz(ByteView bytes);

// The results are binary.
std::string hmac_sha1(std::string_view key, std::string_view data);
// Nothing unless `pem` is an RSA private key without a passphrase.
std::optional<std::string> sign_rs256(std::string_view pem, std::string_view data);

}  // namespace strom::objectstore
