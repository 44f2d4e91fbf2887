// StoreFile: a file of a Store as Arrow reads it. Small reads share one request. Any thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include <arrow/io/type_fwd.h>

#include "lake/immutable_reads.h"

namespace strom::columnar {

// The least that one request fetches: the whole of a small file, or the neighbours of a small column.
inline constexpr int64_t kReadAheadBytes = int64_t{256} << 10;

// A range of a file that one request fetches, and that is kept until `reads` reads have started in it.
struct CoalescedRange {
  int64_t start = 0;
  int64_t end = 0;
  int32_t reads = 1;
};

// Whether the store caches and prefetches this file.
bool is_cached_file(lake::Store& store, const std::string& path);

// `bytes` is the file's size, and `ranges` lie within it. `planned` are the extents that will be read, in
// order; only a cached file may have any, and prefetches them. `store` outlives the file.
std::shared_ptr<arrow::io::RandomAccessFile> open_store_file(lake::Store& store, std::string path,
                                                             int64_t bytes,
                                                             const std::vector<CoalescedRange>& ranges = {},
                                                             const std::vector<lake::Extent>& planned = {});

}  // namespace strom::columnar
