// How much a cache or a temporary file may take of a file system that may also hold a data directory.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include <sys/statvfs.h>

namespace strom::process {

// By default a server refuses writes once its disk is 85 % full.
constexpr int64_t spare_disk_bytes(int64_t capacity, int64_t available) {
  return std::max<int64_t>(available - (capacity / 100 * 17), 0);
}

// Returns 0 if the path cannot be examined.
inline int64_t spare_disk_bytes(const std::string& path) {
  struct statvfs info{};
  if (::statvfs(path.c_str(), &info) != 0) return 0;
  // Blocks that are reserved for others are neither used nor free.
  return spare_disk_bytes(
      static_cast<int64_t>((info.f_blocks - info.f_bfree + info.f_bavail) * info.f_frsize),
      static_cast<int64_t>(info.f_bavail * info.f_frsize));
}

}  // namespace strom::process
