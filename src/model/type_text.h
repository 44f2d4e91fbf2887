// Types and columns as people write them: the words of SQL, as DataType::to_string() prints them. Values
// only, any thread. Written down in docs/reference/command-line.md. Upstream counterpart: none (Flink parses
// its own SQL).
#pragma once

#include <string_view>

#include "base/result.h"
#include "model/schema.h"

namespace strom::model {

// "BIGINT", "DECIMAL(10, 2) NOT NULL", "ARRAY<INT>", "MAP<STRING, INT>", "ROW<x INT, `y z` STRING>". Words in
// any case; INTEGER is INT. kInvalidTable says where the text stops to be a type.
Result<DataType> parse_type(std::string_view text);

// "name TYPE [NOT NULL] [COMMENT 'text']"; names with other characters than letters, digits, '_' and '-' in
// `backquotes`.
Result<Column> parse_column(std::string_view text);

}  // namespace strom::model
