// Reads of files whose path never gets other content. A CachingStore caches and prefetches them, and any
// other store just reads them. Any thread except an event loop.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "lake/store.h"

namespace strom::lake {

// A file or a part of one, which is always read as a whole.
struct Blob {
  std::string path;
  int64_t bytes = -1;    // It is -1 if unknown. A whole file may turn out to have another size.
  int64_t offset = -1;   // It is -1 for the whole file.
  uint64_t version = 0;  // It tells files of one name apart; `bytes` is then exact.
};

// The bytes [start, end) of a file.
struct Extent {
  int64_t start = 0;
  int64_t end = 0;
};

// As Store::read for a whole file, and as Store::read_range for a part.
Result<std::optional<Buffer>> read_blob(Store& store, const Blob& blob);
void prefetch_blob(Store& store, const Blob& blob);
// Call it if the content is corrupt, so that a restored file is read again.
void forget_blob(Store& store, const Blob& blob);

// Whether prefetching is worthwhile: the running statement has needed bytes that were not cached.
bool wants_prefetch(Store& store);

// Keeps a bounded number of items in flight ahead of one reader that takes them in order. One thread at a
// time.
class Prefetcher {
 public:
  // `request` starts to fetch the item of an index.
  Prefetcher(Store& store, std::vector<int64_t> sizes, std::function<void(size_t)> request)
      : store_(store), sizes_(std::move(sizes)), request_(std::move(request)) {}

  // Call it before reading the item of this index.
  void advance(size_t index);

 private:
  Store& store_;
  std::vector<int64_t> sizes_;
  std::function<void(size_t)> request_;
  size_t next_ = 0;
};

}  // namespace strom::lake
