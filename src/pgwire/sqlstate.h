// The codes of errors in values and settings, and the SQLSTATE of any error. Pure; any thread.
#pragma once

#include <string_view>

#include "base/result.h"
#include "pgwire/messages.h"

namespace strom::pgwire {

inline constexpr ErrorCode kInvalidText = ErrorCode::kCorruptRecord;           // 22P02
inline constexpr ErrorCode kInvalidBinary = ErrorCode::kInvalidUpdateVersion;  // 22P03
inline constexpr ErrorCode kOutOfRange = ErrorCode::kOutOfOrderSequence;       // 22003
inline constexpr ErrorCode kInvalidDatetime = ErrorCode::kInvalidTimestamp;    // 22007
inline constexpr ErrorCode kDatetimeOverflow = ErrorCode::kDuplicateSequence;  // 22008
inline constexpr ErrorCode kInvalidEncoding = ErrorCode::kInvalidProducerId;   // 22021
inline constexpr ErrorCode kInvalidSetting = ErrorCode::kConfig;               // 22023
inline constexpr ErrorCode kNotSupported = ErrorCode::kUnsupportedVersion;     // 0A000

// Also knows the codes of the cluster's client, such as kAuthorization (42501), kTableNotExist (42P01) and
// those of an unavailable bucket (58000).
std::string_view sqlstate_of(const Error& error);
inline Diagnostic diagnostic_of(const Error& error) {
  return {std::string(sqlstate_of(error)), error.message};
}

}  // namespace strom::pgwire
