// The version and the commit of this build.
#pragma once

#include <string>
#include <string_view>

#include <fmt/format.h>

namespace strom::app {

// Returns what tools/commit printed during the build. A signal handler may call it.
const char* build_commit();

// Returns the output of `--version`. Scripts read its first two words.
inline std::string version_line(std::string_view program) {
  return fmt::format("{} {} (commit {})", program, STROM_VERSION, build_commit());
}

}  // namespace strom::app
