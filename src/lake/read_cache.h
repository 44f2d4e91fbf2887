// ReadCache: what the CachingStores of a process share: the disk cache, the requests that are running or have
// just ended, parsed footers, and the threads that wait for prefetched bytes. Any thread except an event
// loop.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "async/worker.h"
#include "lake/disk_cache.h"
#include "lake/immutable_reads.h"

namespace strom::lake {

// One request to a store. The first thread that needs its content makes it.
struct CachedRequest {
  CachedRequest(std::string its_key, Blob wanted) : key(std::move(its_key)), blob(std::move(wanted)) {}

  std::string key;
  Blob blob;
  int64_t first_block = 0;
  int64_t end_block = 1;
  bool is_value = true;  // The disk cache stores it as one value, rather than as blocks of a file.
  std::once_flag made;
  Result<std::optional<Buffer>> content = std::optional<Buffer>();
};
using CachedRequestPtr = std::shared_ptr<CachedRequest>;

struct ReadCacheOptions {
  process::CacheSettings disk = {};
  int64_t memory_bytes = int64_t{64} << 20;  // for requests; parsed footers take up to a quarter more
  size_t readers = 1;                        // the number of threads that read files
  std::function<void(const std::string&)> warn = {};
  size_t row_bytes = size_t{256} << 20;  // for a RowCache beside it
};

class ReadCache {
 public:
  ReadCache(ReadCacheOptions options, const Clock& clock);

  DiskCache& disk() { return disk_; }
  // Warns, once, if the disk cache is on but has no directory.
  void check_disk();
  // How many bytes may be prefetched for the files that a scan opens next, and for each file that is open.
  int64_t scan_window_bytes() const { return options_.memory_bytes / 2; }
  int64_t file_window_bytes() const;

  // Returns the request that has this block, or null.
  CachedRequestPtr find(const std::string& key, int64_t block);
  // Returns the request that has the first block of `wanted`. If there is none, that is `wanted`, which ends
  // before the next known one. The oldest requests are forgotten to make room.
  CachedRequestPtr add(const CachedRequestPtr& wanted);
  // Counts the content of a request that has ended.
  void set_size(const CachedRequest& request, int64_t bytes);
  void drop(const CachedRequest& request);

  std::shared_ptr<void> find_parsed(const std::string& key);
  void keep_parsed(const std::string& key, std::shared_ptr<void> value, int64_t bytes);

  // Removes all that is kept under this key, also from the disk.
  void forget(const std::string& key);
  // The threads start with the first call.
  void submit(async::Callback work);

 private:
  // Values by key and block, of which the oldest are dropped at a limit.
  struct Shelf {
    using Key = std::pair<std::string, int64_t>;
    struct Entry {
      std::shared_ptr<void> value;
      int64_t bytes = 0;
      std::list<Key>::iterator position;
    };
    using Iterator = std::map<Key, Entry>::iterator;

    void put(const Key& key, std::shared_ptr<void> value, int64_t size);
    Iterator erase(Iterator entry);
    void trim();

    int64_t max_bytes = 0;
    int64_t bytes = 0;
    std::map<Key, Entry> entries = {};
    std::list<Key> order = {};
  };

  CachedRequestPtr find_locked(const std::string& key, int64_t block);
  Shelf::Iterator entry_of(const CachedRequest& request);

  const ReadCacheOptions options_;
  DiskCache disk_;
  std::once_flag disk_checked_;
  std::mutex mutex_;  // guards the rest
  Shelf requests_;
  Shelf parsed_;
  std::unique_ptr<async::Worker> threads_;
};

}  // namespace strom::lake
