// The order of the rows in a table's data files, and its choice for a new primary-key table. Pure; any
// thread.
#pragma once

#include "columnar/keys.h"
#include "iceberg/layout.h"

namespace strom::iceberg {

std::vector<columnar::SortColumn> sort_columns(const Layout& layout);

// Returns the time column that best follows the arrival of these rows, or null if the key does too, or there
// is none. Returns nothing if they are too few to tell.
Result<std::optional<const Field*>> choose_time_order(const Layout& layout, const arrow::RecordBatch& rows);

}  // namespace strom::iceberg
