// StoreFile: a file of a Store as Arrow reads it. Small reads share one request. Any thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include <arrow/io/type_fwd.h>

#include "lake/store.h"

namespace strom::columnar {

// A range of a file that one request fetches, and that is kept until `reads` reads have started in it.
struct CoalescedRange {
  int64_t start = 0;
  int64_t end = 0;
  int32_t reads = 1;
};

// `bytes` is the file's size, and `ranges` lie within it. `store` outlives the file.
std::shared_ptr<arrow::io::RandomAccessFile> open_store_file(lake::Store& store, std::string path,
                                                             int64_t bytes,
                                                             const std::vector<CoalescedRange>& ranges = {});

}  // namespace strom::columnar
