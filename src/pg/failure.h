// Failure: what a step of a session reports to its client, with a SQLSTATE. Pure.
#pragma once

#include <optional>

#include <fmt/format.h>

#include "pgwire/messages.h"

namespace strom::pg {

// It is empty if the step has succeeded.
using Failure = std::optional<pgwire::Diagnostic>;

template <class... Args>
pgwire::Diagnostic diagnostic(std::string_view sqlstate, fmt::format_string<Args...> format, Args&&... args) {
  return {std::string(sqlstate), fmt::vformat(format, fmt::make_format_args(args...))};
}

namespace sqlstate {
inline constexpr std::string_view kWarning = "01000", kConnectionFailure = "08006",
                                  kProtocolViolation = "08P01", kNotSupported = "0A000",
                                  kInvalidEncoding = "22021", kInvalidValue = "22023",
                                  kActiveTransaction = "25001", kReadOnly = "25006", kNoTransaction = "25P01",
                                  kFailedTransaction = "25P02", kIdleTransaction = "25P03",
                                  kUnknownStatement = "26000", kInvalidAuthorization = "28000",
                                  kInvalidPassword = "28P01", kUnknownPortal = "34000",
                                  kUnknownSavepoint = "3B001", kUnknownDatabase = "3D000",
                                  kSerializationFailure = "40001", kInsufficientPrivilege = "42501",
                                  kSyntaxError = "42601", kUnknownObject = "42704",
                                  kUnknownParameter = "42P02", kDuplicatePortal = "42P03",
                                  kDuplicateStatement = "42P05", kInsufficientResources = "53000",
                                  kOutOfMemory = "53200", kTooManyConnections = "53300",
                                  kLimitExceeded = "54000", kWrongState = "55000", kFixedSetting = "55P02",
                                  kCanceled = "57014", kShutdown = "57P01", kIdleSession = "57P05",
                                  kInternalError = "XX000";
}  // namespace sqlstate

}  // namespace strom::pg
