// The entity tag of a primary-key table's row, for HTTP's ETag and If-Match. Pure; any thread.
#pragma once

#include <string>

#include "format/row/value.h"
#include "model/table_info.h"

namespace strom::client {

// Returns hexadecimal digits, without quotes, that depend on the table's ID, its columns' IDs and every value
// of `row`, which has all columns. kCorruptRecord if the row does not fit the table.
Result<std::string> row_tag(const model::TableInfo& table, const format::RowValue& row);

}  // namespace strom::client
