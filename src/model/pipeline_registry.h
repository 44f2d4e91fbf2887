// The keys of Pipeline::settings with which a topic pipeline names its schema registry. Any thread.
#pragma once

#include <string_view>

namespace strom::model {

inline constexpr std::string_view kBuiltinRegistry = "builtin";

namespace pipeline_setting {
inline constexpr std::string_view kRegistry = "registry";  // a URL, or kBuiltinRegistry
// These are absolute paths on the server, and need a URL.
inline constexpr std::string_view kRegistryCredentialsFile = "registry-credentials-file";
inline constexpr std::string_view kRegistryCaFile = "registry-ca-file";
}  // namespace pipeline_setting

}  // namespace strom::model
