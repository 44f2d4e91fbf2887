// The size limits that all file systems share. Any thread.
#pragma once

#include <cstdint>

namespace strom::fs {

// FileSystem::read() refuses a larger file, so no document may be written above this size.
inline constexpr uint64_t kMaxWholeReadBytes = uint64_t{1} << 30;

// The largest file that is copied in parts, which is also the largest object of Amazon S3.
inline constexpr uint64_t kMaxTransferBytes = uint64_t{5} << 40;

}  // namespace strom::fs
