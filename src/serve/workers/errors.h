// The codes of a SQL statement's errors, which are the same in a query worker and in its parent.
#pragma once

#include "base/result.h"

namespace strom::serve {

inline constexpr ErrorCode kQueryInvalid = ErrorCode::kInvalidConfig;       // wrong or not allowed
inline constexpr ErrorCode kQueryInterrupted = ErrorCode::kRequestTimeOut;  // cancelled, or at its time limit
inline constexpr ErrorCode kQueryOutOfMemory = ErrorCode::kRecordTooLarge;
inline constexpr ErrorCode kQueryFailed = ErrorCode::kUnknownServerError;  // a table could not be read
inline constexpr ErrorCode kQueryDenied = ErrorCode::kAuthorization;
inline constexpr ErrorCode kQueryLoginFailed = ErrorCode::kAuthenticate;
// Only the pool returns these two.
inline constexpr ErrorCode kQueryBusy = ErrorCode::kTooManyScanners;  // no worker was free; nothing has run
inline constexpr ErrorCode kQueryWorkerDied = ErrorCode::kNetwork;    // it crashed, or did not start

}  // namespace strom::serve
