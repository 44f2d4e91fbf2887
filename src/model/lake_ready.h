// A lake format decides how clients encode primary keys, so a primary-key table that may get a lake later
// needs the format from the start. Only the coordinator knows whether the cluster has a lake, and which.
#pragma once

#include <string_view>

namespace strom::model {

// A custom property of a new table that asks for the default lake format. The coordinator does not store it.
inline constexpr std::string_view kLakeReadyKey = "strom.lake-ready";

}  // namespace strom::model
