// The size limit that every stage of the write path shares. See docs/reference/limits.md. Constants; any
// thread.
#pragma once

#include <cstddef>

namespace strom::format {

// A leader appends no larger log or changelog batch. With the rest of a fetch response, it fits the 256 MiB
// that the C++ client accepts.
inline constexpr size_t kMaxLogBatchBytes = size_t{255} << 20;

}  // namespace strom::format
