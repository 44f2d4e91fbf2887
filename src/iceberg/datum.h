// Datum: a partition value or a column bound, and its binary form in manifests. Pure; any thread.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "format/row/value.h"
#include "iceberg/schema.h"

namespace strom::iceberg {

// Null or unknown; boolean, integer, days or microseconds; float or double; unscaled decimal; string or
// bytes.
using Datum = std::variant<std::monostate, int64_t, double, format::Int128, std::string>;
using Partition = std::vector<Datum>;

inline bool is_null(const Datum& datum) { return datum.index() == 0; }
bool is_nan(const Datum& datum);
// False if either is null or NaN, or their types differ.
bool is_less(const Datum& a, const Datum& b);
// Equal for equal partitions.
std::string partition_key(const Partition& partition);

// Null if the value is null or does not fit the field. Timestamps are rounded down to microseconds.
Datum to_datum(const format::Value& value, const Field& field);
// The same for an upper bound: a TIME value stands for its whole millisecond.
Datum to_upper_datum(const format::Value& value, const Field& field);
// Null if the datum does not fit the type, which is that of a partition key.
format::Value to_value(const Datum& datum, const model::DataType& type);

// Bounds that hold for all values from or up to `datum`. Strings and bytes keep `length` characters or bytes.
// Nullopt if there is no such bound.
std::optional<std::string> encode_lower_bound(const Datum& datum, const Field& field, size_t length);
std::optional<std::string> encode_upper_bound(const Datum& datum, const Field& field, size_t length);
// Null if the bound is absent or malformed.
Datum decode_bound(const std::optional<std::string>& bytes, const Field& field);

}  // namespace strom::iceberg
