// A table's types and values as SQL sees them, after their way through Arrow into DuckDB. Pure; any thread.
#pragma once

#include <string>
#include <string_view>

#include "format/row/value.h"
#include "model/data_type.h"

namespace strom::serve {

// Returns DuckDB's name of the type.
std::string sql_type_name(const model::DataType& type);

// Whether a ROW in the type has fields whose names differ only in case, which SQL renames.
bool has_namesakes(const model::DataType& type);

// Whether the bytes are UTF-8.
bool is_sql_text(std::string_view bytes);

// Drops the digits of times that the type's Arrow unit lacks. Returns false for a value that SQL may refuse
// or show differently, such as invalid UTF-8, a time out of range or a map with duplicate keys.
bool to_sql_value(format::Value& value, const model::DataType& type);

}  // namespace strom::serve
