// The size limits that all file systems share. Any thread.
#pragma once

#include <cstdint>

namespace strom::fs {

// FileSystem::read() refuses a larger file, so no document may be written above this size.
inline constexpr uint64_t kMaxWholeReadBytes = uint64_t{1} << 30;

}  // namespace strom::fs
