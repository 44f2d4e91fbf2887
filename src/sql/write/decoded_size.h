// Bounds the memory that Arrow data takes as values. Dictionaries, runs, views and lists of nulls can make
// that far larger than the data's buffers. Pure; any thread.
#pragma once

#include <cstdint>

#include <arrow/type_fwd.h>

namespace strom::sql {

inline constexpr int64_t kMaxDecodedRowBytes = int64_t{256} << 20;

// Whether the values of a valid batch take at most about `max_bytes`. It stops counting at that limit.
bool decodes_within(const arrow::RecordBatch& batch, int64_t max_bytes);

}  // namespace strom::sql
