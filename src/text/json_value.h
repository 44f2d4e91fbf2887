// Values as JSON, and back. Any thread. Written down in docs/reference/command-line.md.
//   numbers are numbers, but DECIMAL, NaN and the infinities are text   BOOLEAN true   ARRAY [1, null]
//   MAP {"key": 1}, other keys than text as value_text() writes them   ROW {"field": 1}   all others as text
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "format/row/value.h"
#include "json/json.h"
#include "model/data_type.h"

namespace strom::text {

using Json = json::Ordered;

Json json_of(const format::Value& value, const model::DataType& type);
std::string json_text(const format::Value& value, const model::DataType& type);

inline constexpr size_t kMaxJsonDepth = 100;
inline constexpr size_t kMaxJsonValues = 4'000'000;

// Parse within these limits, and refuse a repeated field. A number that is not an integer of 64 bits keeps
// its digits: it becomes a binary value with its text. `type` is for the error message.
Result<Json> parse_json(std::string_view text, const model::DataType& type);
Result<Json> parse_json_record(std::string_view text);  // an object
// What was parsed, as JSON again.
std::string json_source_text(const Json& json);

// Reads a scalar: the content of a string, or else the value's JSON text.
using LeafParser =
    std::function<Result<format::Value>(std::string_view text, const model::DataType&, bool is_string)>;

// kCorruptRecord says what was expected, and in which field. A field of a ROW that is missing is null, one
// that the type lacks is an error.
Result<format::Value> value_from(const Json& json, const model::DataType& type, const LeafParser& leaves);
Result<format::Value> parse_json_text(std::string_view text, const model::DataType& type);

}  // namespace strom::text
