// Primary-key lookups as an Arrow batch. Blocks; any thread except the connection's loop.
#pragma once

#include <vector>

#include "columnar/batch.h"
#include "query/source.h"

namespace strom::query {

// Each row has a value for each of the columns.
Result<columnar::Batch> batch_of_rows(const std::vector<model::Column>& columns,
                                      const std::vector<format::RowValue>& rows);

// The rows with these keys. Clients choose the bucket and do not all hash alike, so every bucket is asked: a
// lookup finds the same rows as a scan.
Result<columnar::Batch> look_up(const Source& source, const model::TableInfo& table,
                                const std::vector<model::Column>& columns,
                                const std::vector<format::RowValue>& keys);

}  // namespace strom::query
