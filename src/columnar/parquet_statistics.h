// Column statistics of a whole Parquet file, from its footer. Pure; any thread.
#pragma once

#include <vector>

#include <parquet/type_fwd.h>

#include "columnar/parquet_writer.h"

namespace strom::columnar {

// One entry per field of `schema`, with which the file was written. Does not count NaN.
std::vector<ColumnStatistics> footer_statistics(const parquet::FileMetaData& footer,
                                                const arrow::Schema& schema);

}  // namespace strom::columnar
