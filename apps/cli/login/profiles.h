// The profiles file of the command line: `[name]` lines, each followed by `key = value` lines. Pure.
// Manual: docs/reference/command-line.md.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "base/result.h"

namespace strom::app {

inline constexpr size_t kMaxProfilesBytes = 1 << 20;

// By key: the names of the flags, `password` and `tls-key-password`, and Fluss's client.security.* keys.
using Profile = std::map<std::string, std::string>;
using Profiles = std::map<std::string, Profile>;

// Errors give `name` and the line number, but no part of the text, which may be a password.
Result<Profiles> parse_profiles(std::string_view text, std::string_view name);
bool has_secrets(const Profiles& profiles);

}  // namespace strom::app
