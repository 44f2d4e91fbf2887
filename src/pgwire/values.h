// Values in PostgreSQL's text and binary formats. Queries by key and general queries share this code. Pure;
// any thread.
//
// A format::Value stands for a value of a PostgreSQL type as follows. The decoder returns the first form, and
// the encoder takes all.
//   bool                bool
//   int2, int4, int8    int64_t, or any other integer; the same for oid
//   float4, float8      float, double
//   numeric             std::string with its text ("-1.50", "NaN"); Decimal; any integer
//   text, json, uuid    std::string with its text; the same for timetz and the other string types
//   bytea               Buffer
//   date                int32_t: days since 1970-01-01; ±kInfiniteDate
//   time                int64_t: microseconds of the day; int32_t: milliseconds
//   timestamp[tz]       int64_t: microseconds since 1970-01-01, ±kInfiniteTime; Timestamp
//   interval            RowValue of int32_t months, int32_t days and int64_t microseconds
//   arrays              ArrayValue of such values and nulls, with one dimension
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "format/row/value.h"
#include "pgwire/session_zone.h"
#include "pgwire/sqlstate.h"
#include "pgwire/types.h"

namespace strom::pgwire {

inline constexpr int32_t kInfiniteDate = std::numeric_limits<int32_t>::max();
inline constexpr int64_t kInfiniteTime = std::numeric_limits<int64_t>::max();

// The settings that affect values. DateStyle is always ISO, and bytea_output is always hex.
struct ValueStyle {
  SessionZone zone = {};
  int32_t extra_float_digits = 1;  // -15 to 3
  bool iso_intervals = false;      // IntervalStyle is iso_8601 instead of postgres.
};

// Appends a value that is not null, without a length. In text, NUL and bytes that are not UTF-8 become
// U+FFFD. Timestamps are rounded down to microseconds.
void encode(std::string& out, const format::Value& value, Oid type, bool binary, const ValueStyle& style);

// Appends one column of a DataRow: the length, or -1 for null, and the value as type_of(type).
void write_column(std::string& out, const format::Value& value, const model::DataType& type, bool binary,
                  const ValueStyle& style);
// The same for a value of a PostgreSQL type.
void write_column(std::string& out, const format::Value& value, Oid type, bool binary,
                  const ValueStyle& style);

// Decodes a parameter or literal. The caller replaces an untyped parameter's OID with the type that it has
// described. The errors are those of sqlstate.h. Text such as 'now' and 'today' is kInvalidDatetime.
Result<format::Value> decode(std::string_view bytes, Oid type, bool binary, const ValueStyle& style);

// Returns the value of a scalar column that equals `value`, a decoded scalar of `type` that is not null.
// Returns nothing if there is none, or if the comparison is left to SQL: other kinds of types, floating-point
// columns, and timestamp columns that are finer than microseconds.
std::optional<format::Value> column_value(const format::Value& value, Oid type,
                                          const model::DataType& column);

// An upper bound on the elements that decode() makes of an array, each of which takes dozens of bytes.
inline size_t most_array_elements(std::string_view bytes, bool binary) {
  return binary ? bytes.size() / sizeof(int32_t) : static_cast<size_t>(std::ranges::count(bytes, ',')) + 1;
}
// The listener leaves larger arrays to a worker, whose memory is limited.
inline constexpr size_t kMaxListenerElements = 65'536;

}  // namespace strom::pgwire
