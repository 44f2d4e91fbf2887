// The hashes of values in a secondary index. They are stored and sent, so they never change. A value has the
// same hash in every row format and after its column is widened. Pure; any thread.
// Format: docs/formats/secondary-index.md.
#pragma once

#include <cstdint>

#include "format/row/row_layout.h"
#include "format/row/value.h"

namespace strom::format {

inline constexpr size_t kIndexHashSize = sizeof(uint64_t);

// kCorruptRecord if the value is floating-point or nested. A null has the hash 0.
Result<uint64_t> index_hash(const Value& value);
// The same of a field of a stored row.
Result<uint64_t> index_hash(RowFormat format, const model::DataType& type, FieldBytes field);

}  // namespace strom::format
