// The footers of Parquet files, which a lake::CachingStore keeps for the life of the process. Any thread.
// Parquet's exceptions pass.
#pragma once

#include <memory>
#include <string>

#include <arrow/io/type_fwd.h>
#include <parquet/type_fwd.h>

#include "lake/store.h"

namespace strom::columnar {

// `file` is the result of open_store_file() for the other arguments.
std::shared_ptr<parquet::FileMetaData> read_footer(lake::Store& store, const std::string& path, int64_t bytes,
                                                   const std::shared_ptr<arrow::io::RandomAccessFile>& file);
// Drops all that is cached of a file which could not be read, so that a restored file is read again.
void forget_parquet_file(lake::Store& store, const std::string& path, int64_t bytes);

}  // namespace strom::columnar
