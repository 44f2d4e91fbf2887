// CachingStore: the view of a warehouse that queries of one table have. It serves one statement at a time.
// Objects are cached if they are immutable (immutable_reads.h), or if a listing of this statement shows
// their ETag. Listings and all other reads reach the store. Any thread except an event loop.
#pragma once

#include <atomic>
#include <condition_variable>

#include "lake/read_cache.h"

namespace strom::lake {

class CachingStore final : public Store {
 public:
  // `scope` names the endpoint and the table, and starts every key. `plain` and `cache` outlive the store.
  CachingStore(Store& plain, ReadCache& cache, std::string scope)
      : plain_(plain), cache_(cache), scope_(std::move(scope)) {}
  CachingStore(const CachingStore&) = delete;
  ~CachingStore() override { stop_prefetching(); }

  static bool is_remote(std::string_view path);

  Result<std::optional<Buffer>> read(const std::string& path) override;
  Result<Buffer> read_range(const std::string& path, uint64_t offset, uint64_t length) override {
    return plain_.read_range(path, offset, length);
  }
  Result<std::vector<fs::FileEntry>> list(const std::string& directory) override;
  // Nothing that changes a lake may decide by cached bytes, so these four fail.
  Status write(const std::string& path, Buffer content) override;
  Result<bool> create(const std::string& path, Buffer content) override;
  Status upload(const std::string& local_path, const std::string& path) override;
  Status remove(const std::string& path) override;
  int64_t now_ms() override { return plain_.now_ms(); }
  uint64_t random() override { return plain_.random(); }
  CachingStore* caching() override { return this; }

  ReadCache& cache() { return cache_; }
  // The keys of a blob, and of an immutable file that is read by block.
  std::string key_of(const Blob& blob) const;
  std::string file_key(const std::string& path, int64_t size) const;

  Result<std::optional<Buffer>> read_cached(const Blob& blob);
  void prefetch(const Blob& blob);
  void forget(const Blob& blob) { cache_.forget(key_of(blob)); }
  // Prefetches a file that a listing of this statement has shown.
  void prefetch_listed(const std::string& path);

  // These read an immutable file of `size` bytes by block. The result is short only if the file is.
  Result<Buffer> read_blocks(const std::string& path, int64_t size, Extent extent);
  void prefetch_blocks(const std::string& path, int64_t size, Extent extent);

  // Whether the running statement has needed bytes that were not cached.
  bool has_missed() const { return has_missed_; }
  // `observer` gets the path of each note_opened(), and an empty one at the statement's first miss. Set it
  // while no other thread uses the store.
  void observe(std::function<void(const std::string&)> observer) { observer_ = std::move(observer); }
  void note_opened(const std::string& path) const;
  // Runs `work` on a thread of the cache. Its argument is false if prefetching was stopped meanwhile.
  void submit(std::function<void(bool wanted)> work);
  // Drops the prefetches that have not begun, and waits for the others.
  void stop_prefetching();
  // Also forgets the listings, the miss and the observer.
  void end_statement();

 private:
  std::optional<Blob> listed(const std::string& path);
  void note_miss();
  CachedRequestPtr block_request(const std::string& path, int64_t size, Extent blocks) const;
  void enqueue(const CachedRequestPtr& request);
  const Result<std::optional<Buffer>>& content_of(CachedRequest& request);

  Store& plain_;
  ReadCache& cache_;
  const std::string scope_;
  std::function<void(const std::string&)> observer_;
  std::atomic<bool> has_missed_ = false;
  std::atomic<bool> stopping_ = false;
  std::mutex mutex_;  // guards the rest
  std::condition_variable idle_;
  size_t submitted_ = 0;
  std::map<std::string, std::vector<fs::FileEntry>> listings_;  // by directory
};

}  // namespace strom::lake
