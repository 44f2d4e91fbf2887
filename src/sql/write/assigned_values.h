// The texts that SQL stores for computed values which their column's type cannot hold as they are. Pure; any
// thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <arrow/type_fwd.h>

namespace strom::sql {

// Rounds a number without an exponent to `scale` fractional digits. Ties go away from zero, as in DuckDB.
std::string round_digits(std::string_view digits, int32_t scale);

// Whether the type is a duration, or an interval of months, days and nanoseconds.
bool is_interval_type(const arrow::DataType& type);
// Returns such a value, which is not null, as DuckDB prints an INTERVAL.
std::string interval_text(const arrow::Array& array, int64_t row);

}  // namespace strom::sql
