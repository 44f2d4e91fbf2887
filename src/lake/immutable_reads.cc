#include "lake/immutable_reads.h"

#include <algorithm>

#include "lake/caching_store.h"

namespace strom::lake {
namespace {

constexpr size_t kMaxPrefetchedItems = 64;

}  // namespace

Result<std::optional<Buffer>> read_blob(Store& store, const Blob& blob) {
  if (CachingStore* caching = store.caching(); caching != nullptr && CachingStore::is_remote(blob.path))
    return caching->read_cached(blob);
  if (blob.offset < 0) return store.read(blob.path);
  return std::optional(STROM_TRY(
      store.read_range(blob.path, static_cast<uint64_t>(blob.offset), static_cast<uint64_t>(blob.bytes))));
}

void prefetch_blob(Store& store, const Blob& blob) {
  if (wants_prefetch(store)) store.caching()->prefetch(blob);
}

void forget_blob(Store& store, const Blob& blob) {
  if (CachingStore* caching = store.caching()) caching->forget(blob);
}

bool wants_prefetch(Store& store) { return store.caching() != nullptr && store.caching()->has_missed(); }

void Prefetcher::advance(size_t index) {
  if (!wants_prefetch(store_)) return;
  int64_t room = store_.caching()->cache().file_window_bytes();
  for (size_t i = index; i < std::min(sizes_.size(), index + kMaxPrefetchedItems) && room > 0; ++i) {
    room -= std::max<int64_t>(sizes_[i], 0);
    if (i < next_) continue;
    next_ = i + 1;
    request_(i);
  }
}

}  // namespace strom::lake
