// Column statistics of a whole Parquet file, from its footer. Pure; any thread.
#pragma once

#include <vector>

#include <parquet/metadata.h>

#include "columnar/parquet_writer.h"

namespace strom::columnar {

// One entry per field of `schema`, with which the file was written. Does not count NaN.
std::vector<ColumnStatistics> footer_statistics(const parquet::FileMetaData& footer,
                                                const arrow::Schema& schema);

// Of one leaf column in all row groups. It has bounds only if every row group with a value has them.
ColumnStatistics leaf_statistics(const parquet::FileMetaData& footer, int leaf, const arrow::DataType& type);

// Of one column chunk that is not nested. `type` is the Arrow type that it is stored as.
ColumnStatistics chunk_statistics(const parquet::ColumnChunkMetaData& chunk, const arrow::DataType& type);

}  // namespace strom::columnar
