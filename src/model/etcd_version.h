// Which releases of etcd still get fixes. Pure, any thread.
#pragma once

#include <charconv>
#include <string_view>
#include <utility>

namespace strom::model {

// Returns true for a version before 3.5, and false for text that is not a version.
inline bool is_outdated_etcd(std::string_view version) {
  std::pair<int, int> line;
  const char* end = version.data() + version.size();
  const auto major = std::from_chars(version.data(), end, line.first);  // NOLINT: `end` bounds it.
  if (major.ec != std::errc() || major.ptr == end || *major.ptr != '.') return false;
  return std::from_chars(major.ptr + 1, end, line.second).ec == std::errc() && line < std::pair(3, 5);
}

}  // namespace strom::model
