// The bytes of values in an ordered index. They are stored and sent, so they never change. A lower value
// never has higher bytes, in any row format and after its column is widened, but long values may share
// theirs. No encoding starts with another. Pure; any thread. Format: docs/formats/secondary-index.md.
#pragma once

#include <cstdint>

#include "format/row/row_layout.h"
#include "format/row/value.h"

namespace strom::format {

// The encoding of a null. All others start with a lower byte.
inline constexpr uint8_t kOrderedNull = 0x7f;
inline constexpr size_t kMaxOrderedText = 256;  // Later bytes do not count.

// kCorruptRecord if the value is floating-point or nested.
Status append_ordered(const Value& value, Buffer& to);
// The same of a field of a stored row.
Status append_ordered(RowFormat format, const model::DataType& type, FieldBytes field, Buffer& to);

// Returns what follows the first `count` encodings, which is empty if there are fewer.
ByteView skip_ordered(ByteView bytes, size_t count);

}  // namespace strom::format
