// The value of a SQL statement's parameter, given in the form of typed_json.h. Pure; any thread. Written down
// in docs/reference/http-api.md.
#pragma once

#include "text/json_value.h"

namespace strom::text {

struct BoundValue {
  format::Value value;
  model::DataType type;
};

// `json` comes from parse_json(). `expected` is the type that the statement infers, or null. It decides how a
// string or a number is read, but never rounds a decimal or an integer: the result then has a wider type. A
// date or a time in an unusual form stays a STRING, which SQL casts. The error is kCorruptRecord.
Result<BoundValue> bind_json_parameter(const Json& json, const model::DataType* expected);

}  // namespace strom::text
