// Arrow arrays of any type as the types and values that the text formats print. Dates, timestamps and the
// types that tables do not have, such as intervals, become strings. Pure; any thread.
#pragma once

#include <arrow/type_fwd.h>

#include "format/row/value.h"
#include "model/data_type.h"

namespace strom::app {

// With kTyped, a timestamp keeps its type, although its printed value is still a string.
enum class Timestamps : uint8_t { kStrings, kTyped };

model::DataType printed_type(const arrow::DataType& type, Timestamps timestamps = Timestamps::kStrings);
// A value of printed_type(*array.type()).
format::Value printed_value(const arrow::Array& array, int64_t row);

}  // namespace strom::app
