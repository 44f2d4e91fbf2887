// The codes of a SQL statement's errors.
#pragma once

#include "serve/workers/errors.h"

namespace strom::sql {

using serve::kQueryDenied;
using serve::kQueryFailed;
using serve::kQueryInterrupted;
using serve::kQueryInvalid;
using serve::kQueryLoginFailed;
using serve::kQueryOutOfMemory;

// A failure to reach or read a table, with one of these codes.
inline Error query_failure(const Error& error) {
  if (error.code == ErrorCode::kRetriableAuthenticate) return {kQueryLoginFailed, error.message};
  if (error.code == ErrorCode::kInvalidTimestamp)
    return {kQueryInvalid, error.message};  // refused time travel
  return {error.code == kQueryDenied || error.code == kQueryLoginFailed ? error.code : kQueryFailed,
          error.message};
}

}  // namespace strom::sql
