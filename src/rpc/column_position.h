// The values of column_position_type in ALTER_TABLE (proto/table.proto). Constants; any thread.
#pragma once

#include <cstdint>

namespace strom::rpc {

inline constexpr int32_t kColumnLast = 0;
inline constexpr int32_t kColumnFirst = 1;
inline constexpr int32_t kColumnAfter = 3;

}  // namespace strom::rpc
