// Keys of rows as one writes them on the command line: the value of the key's column, or of several columns
// as in a line of CSV: `7`, `eu,7`. Values are those of value_text.h. Any thread. Written down in
// docs/reference/command-line.md.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "format/row/value.h"
#include "model/schema.h"

namespace strom::text {

// A value for each of `columns`. kCorruptRecord says what was expected.
Result<format::RowValue> parse_key(const std::string& text, const std::vector<model::Column>& columns);

// The same for several; the message names the one that is wrong.
Result<std::vector<format::RowValue>> parse_keys(const std::vector<std::string>& texts,
                                                 const std::vector<model::Column>& columns);

}  // namespace strom::text
