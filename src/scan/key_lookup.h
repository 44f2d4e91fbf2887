// Primary-key lookups as an Arrow batch. Blocks; any thread except the connection's loop.
#pragma once

#include <map>
#include <vector>

#include "columnar/batch.h"
#include "scan/source.h"

namespace strom::scan {

// Each row has a value for each of the columns.
Result<columnar::Batch> batch_of_rows(const std::vector<model::Column>& columns,
                                      const std::vector<format::RowValue>& rows);

using FoundRows = std::map<model::TableBucket, std::vector<columnar::Batch>>;

// Adds each row to the bucket at its position in `origins`, and returns the memory that they take.
Result<size_t> add_found_rows(FoundRows& found, const std::vector<model::Column>& columns,
                              std::vector<format::RowValue> rows,
                              const std::vector<model::TableBucket>& origins);

// The rows with these keys. Clients choose the bucket and do not all hash alike, so every bucket is asked: a
// lookup finds the same rows as a scan.
Result<FoundRows> look_up(const Source& source, const model::TableInfo& table,
                          const std::vector<model::Column>& columns,
                          const std::vector<format::RowValue>& keys);

}  // namespace strom::scan
