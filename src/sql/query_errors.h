// The codes of a SQL statement's errors.
#pragma once

#include "base/result.h"

namespace strom::sql {

inline constexpr ErrorCode kQueryInvalid = ErrorCode::kInvalidConfig;  // wrong or not allowed
inline constexpr ErrorCode kQueryInterrupted = ErrorCode::kRequestTimeOut;
inline constexpr ErrorCode kQueryOutOfMemory = ErrorCode::kRecordTooLarge;
inline constexpr ErrorCode kQueryFailed = ErrorCode::kUnknownServerError;  // a table could not be read
inline constexpr ErrorCode kQueryDenied = ErrorCode::kAuthorization;
inline constexpr ErrorCode kQueryLoginFailed = ErrorCode::kAuthenticate;

// A failure to reach or read a table, with one of these codes.
inline Error query_failure(const Error& error) {
  if (error.code == ErrorCode::kRetriableAuthenticate) return {kQueryLoginFailed, error.message};
  if (error.code == ErrorCode::kInvalidTimestamp)
    return {kQueryInvalid, error.message};  // refused time travel
  return {error.code == kQueryDenied || error.code == kQueryLoginFailed ? error.code : kQueryFailed,
          error.message};
}

}  // namespace strom::sql
