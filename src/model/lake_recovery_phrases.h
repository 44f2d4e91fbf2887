// Fixed phrases in the errors of a bucket whose log ends before its lake snapshot. Such errors must have
// codes that clients retry, so rpc::remote_error() recognizes them by these.
#pragma once

#include <string_view>

namespace strom::model {

inline constexpr std::string_view kLakeRecoveryRuns = "is recovering up to the lake's end";
inline constexpr std::string_view kLakeRecoveryFailed = "failed to recover up to the lake's end";
// In the error for an unreadable offsets file of a table that refuses writes anyway.
inline constexpr std::string_view kLakeRepairRuns = "awaits a repair of its lake";

}  // namespace strom::model
