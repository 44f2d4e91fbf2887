// StoreFile: a file of a Store as Arrow reads it. Small reads share one request. Any thread.
#pragma once

#include <memory>
#include <string>

#include <arrow/io/type_fwd.h>

#include "lake/store.h"

namespace strom::columnar {

// `bytes` is the file's size. `store` outlives the file.
std::shared_ptr<arrow::io::RandomAccessFile> open_store_file(lake::Store& store, std::string path,
                                                             int64_t bytes);

}  // namespace strom::columnar
