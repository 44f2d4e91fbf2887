// Values as text, as in the cells of CSV files and tables, and back. Any thread. Written down in
// docs/reference/command-line.md.
//   BOOLEAN true   numbers 1, -2.5, NaN   DECIMAL 12.30   CHAR, STRING as they are   BINARY, BYTES 00ff
//   DATE 2024-02-29   TIME 13:45:07   TIMESTAMP 2024-02-29 13:45:07.123   TIMESTAMP_LTZ the same with a Z
//   ARRAY, MAP, ROW as JSON (json_value.h)
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "format/row/value.h"
#include "model/data_type.h"

namespace strom::text {

// `value` is of the type and not null.
std::string value_text(const format::Value& value, const model::DataType& type);

// kCorruptRecord says what was expected of a value of this type.
Result<format::Value> parse_value(std::string_view text, const model::DataType& type);

}  // namespace strom::text
