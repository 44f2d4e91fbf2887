// The codes of a SQL statement's errors.
#pragma once

#include "base/error_code.h"

namespace strom::query {

inline constexpr ErrorCode kQueryInvalid = ErrorCode::kInvalidConfig;  // wrong or not allowed
inline constexpr ErrorCode kQueryInterrupted = ErrorCode::kRequestTimeOut;
inline constexpr ErrorCode kQueryOutOfMemory = ErrorCode::kRecordTooLarge;
inline constexpr ErrorCode kQueryFailed = ErrorCode::kUnknownServerError;  // a table could not be read

}  // namespace strom::query
