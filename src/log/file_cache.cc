#include "log/file_cache.h"

#include <algorithm>
#include <utility>

#include "base/logging.h"

namespace strom::log {

FileCache::FileCache(async::Disk& disk, size_t max_open) : disk_(disk), max_open_(max_open) {
  disk_.when_out_of_handles([this] { return shrink(); });
}

// Called when a file can't be opened for want of a handle. False when there is nothing left to close.
bool FileCache::shrink() {
  constexpr size_t kFewest = 16;
  std::list<Entry> dropped;  // closed after the lock is released
  std::lock_guard lock(mutex_);
  if (entries_.empty()) return false;
  const size_t before = std::exchange(max_open_, entries_.size() / 2);
  drop_beyond_bound(dropped);
  max_open_ = std::min(before, std::max(max_open_, kFewest));
  if (max_open_ < before) {
    log_warn("log",
             "out of file descriptors, shrinking the segment file cache until restart; raise `ulimit -n` "
             "closed={} capacity={} previous_capacity={} ulimit={}",
             dropped.size(), max_open_, before, disk_.max_handles());
  }
  return true;
}

void FileCache::drop_beyond_bound(std::list<Entry>& dropped) {
  while (entries_.size() > max_open_) {
    by_path_.erase(entries_.back().path);
    dropped.splice(dropped.begin(), entries_, std::prev(entries_.end()));
  }
}

std::shared_ptr<async::File> FileCache::find_locked(const std::string& path) {
  auto found = by_path_.find(path);
  if (found == by_path_.end()) return nullptr;
  entries_.splice(entries_.begin(), entries_, found->second);
  return found->second->file;
}

std::shared_ptr<async::File> FileCache::find(const std::string& path) {
  std::lock_guard lock(mutex_);
  return find_locked(path);
}

Result<std::shared_ptr<async::File>> FileCache::open(const std::string& path) {
  uint64_t forgotten = 0;
  {
    std::lock_guard lock(mutex_);
    if (auto file = find_locked(path)) return file;
    forgotten = forgotten_;
  }
  std::shared_ptr<async::File> file = STROM_TRY(disk_.open(path, async::OpenMode::kReadWrite));
  return keep(path, std::move(file), forgotten);
}

Result<std::shared_ptr<async::File>> FileCache::create(const std::string& path) {
  forget(path);
  std::shared_ptr<async::File> file = STROM_TRY(disk_.open(path, async::OpenMode::kCreate));
  STROM_TRY(file->truncate(0));
  return file;
}

std::shared_ptr<async::File> FileCache::keep(const std::string& path, std::shared_ptr<async::File> file,
                                             uint64_t forgotten) {
  std::list<Entry> dropped;  // closed after the lock is released
  std::lock_guard lock(mutex_);
  if (auto other = find_locked(path)) return other;  // another thread opened it meanwhile
  // What was opened may have been renamed or removed since: then the path means another file by now.
  if (forgotten != forgotten_) return file;
  entries_.push_front({path, file});
  by_path_[path] = entries_.begin();
  drop_beyond_bound(dropped);
  return file;
}

void FileCache::forget(const std::string& path) {
  std::shared_ptr<async::File> closed;
  std::lock_guard lock(mutex_);
  ++forgotten_;
  auto found = by_path_.find(path);
  if (found == by_path_.end()) return;
  closed = std::move(found->second->file);
  entries_.erase(found->second);
  by_path_.erase(found);
}

size_t FileCache::open_files() const {
  std::lock_guard lock(mutex_);
  return entries_.size();
}

}  // namespace strom::log
