// FileCache: the open files of all logs of a process, least recently used first out. A file that somebody
// still holds stays open after it left the cache, so the bound is on what is kept, not on what is in use.
// A large cache is split by path into stripes with a lock each. When file descriptors run out,
// the bound is halved for good. Any thread. Upstream has no counterpart: it keeps every segment open.
#pragma once

#include <atomic>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>
#include <vector>

#include "async/disk.h"
#include "async/file_range.h"

namespace strom::log {

class FileCache {
 public:
  // Keeps up to `max_open` files open. `disk` outlives the cache.
  FileCache(async::Disk& disk, size_t max_open);
  ~FileCache() { disk_.when_out_of_handles(nullptr); }

  // The open file, or nothing: never waits for the disk.
  std::shared_ptr<async::File> find(const std::string& path);
  // The open file; opened for reading and writing when it isn't open. It must exist. May block.
  Result<std::shared_ptr<async::File>> open(const std::string& path);
  // The file, empty: made, or cut to nothing. Not kept open. May block.
  Result<std::shared_ptr<async::File>> create(const std::string& path);
  // To be called before a file is renamed or removed, since the next open() means another file.
  void forget(const std::string& path);

  // Shares `source` among file ranges, which keep its file open. Returns null while an eighth of the cache's
  // capacity is lent, so that slow clients cannot use up the file descriptors.
  std::shared_ptr<const async::RangeSource> lend(async::RangeSource source);

  async::Disk& disk() const { return disk_; }
  size_t open_files() const;

 private:
  struct Entry {
    std::string path;
    std::shared_ptr<async::File> file;
  };
  struct alignas(64) Stripe {
    std::shared_ptr<async::File> find_locked(const std::string& path);
    void drop_beyond_bound(std::list<Entry>& dropped);

    mutable std::mutex mutex;
    size_t max_open = 0;
    uint64_t forgotten = 0;    // calls of forget()
    std::list<Entry> entries;  // most recently used first
    std::unordered_map<std::string, std::list<Entry>::iterator> by_path;
  };
  Stripe& stripe_of(const std::string& path);
  std::shared_ptr<async::File> keep(const std::string& path, std::shared_ptr<async::File> file,
                                    uint64_t forgotten);
  bool shrink();

  async::Disk& disk_;
  std::vector<Stripe> stripes_;
  std::atomic<size_t> max_lent_;
  const std::shared_ptr<std::atomic<size_t>> lent_ = std::make_shared<std::atomic<size_t>>(0);
};

}  // namespace strom::log
