// Partitions, keys and bounds in manifests: an ALIGNED row after its big-endian field count. Format:
// docs/formats/row-aligned.md. Pure; any thread. Errors are kCorruptRecord.
#pragma once

#include "base/result.h"
#include "format/row/value.h"
#include "model/data_type.h"

namespace strom::paimon {

using Values = std::vector<format::Value>;

Result<Buffer> encode_binary_row(const model::DataType& row_type, const Values& values);
Result<Values> decode_binary_row(const model::DataType& row_type, ByteView bytes);
Result<format::Value> decode_binary_field(const model::DataType& type, size_t index, ByteView bytes);
Buffer empty_binary_row();

// SQL's order; unordered also for values of different types.
std::partial_ordering compare_values(const format::Value& a, const format::Value& b);
// The order of columnar::Keys, for keys of one type.
bool key_less(const Values& a, const Values& b);

}  // namespace strom::paimon
