// The JSON of maps, rows and nested arrays, whose scalars look as in PostgreSQL's to_json(). Pure; any
// thread.
#pragma once

#include <string>
#include <string_view>

#include "pgwire/values.h"

namespace strom::pgwire {

void append_json(std::string& out, const format::Value& value, const model::DataType& type,
                 const ValueStyle& style);
// Bytes that are not UTF-8 become U+FFFD.
void append_json_string(std::string& out, std::string_view text);

}  // namespace strom::pgwire
