#include "log/file_cache.h"

#include <algorithm>
#include <utility>

#include "async/worker.h"
#include "base/logging.h"

namespace strom::log {
namespace {

constexpr size_t kOpenFilesPerLent = 8;

// Holds one place in the count of lent files.
struct LentFile {
  LentFile(async::RangeSource source, std::shared_ptr<std::atomic<size_t>> count)
      : source(std::move(source)), count(std::move(count)) {}
  LentFile(const LentFile&) = delete;
  LentFile& operator=(const LentFile&) = delete;
  ~LentFile() {
    --*count;
    // Closing a deleted file frees its blocks, which must not happen on a shard.
    if (source.file.use_count() == 1) source.pool->submit([file = std::move(source.file)] {});
  }

  async::RangeSource source;
  std::shared_ptr<std::atomic<size_t>> count;
};

}  // namespace

FileCache::FileCache(async::Disk& disk, size_t max_open)
    : disk_(disk),
      stripes_(std::clamp<size_t>(max_open / 256, 1, 32)),
      max_lent_(max_open / kOpenFilesPerLent) {
  for (Stripe& stripe : stripes_) stripe.max_open = max_open / stripes_.size();
  disk_.when_out_of_handles([this] { return shrink(); });
}

FileCache::Stripe& FileCache::stripe_of(const std::string& path) {
  return stripes_[std::hash<std::string>{}(path) % stripes_.size()];
}

// Called when a file can't be opened for want of a handle. False when there is nothing left to close.
bool FileCache::shrink() {
  const size_t fewest = std::max<size_t>(16 / stripes_.size(), 1);
  if (open_files() == 0) return false;
  std::list<Entry> dropped;  // closed after the locks are released
  size_t before = 0;
  size_t after = 0;
  for (Stripe& stripe : stripes_) {
    std::lock_guard lock(stripe.mutex);
    const size_t previous = std::exchange(stripe.max_open, stripe.entries.size() / 2);
    stripe.drop_beyond_bound(dropped);
    stripe.max_open = std::min(previous, std::max(stripe.max_open, fewest));
    before += previous;
    after += stripe.max_open;
  }
  max_lent_ = after / kOpenFilesPerLent;
  if (after < before) {
    log_warn("log",
             "out of file descriptors, shrinking the segment file cache until restart; raise `ulimit -n` "
             "closed={} capacity={} previous_capacity={} ulimit={}",
             dropped.size(), after, before, disk_.max_handles());
  }
  return true;
}

void FileCache::Stripe::drop_beyond_bound(std::list<Entry>& dropped) {
  while (entries.size() > max_open) {
    by_path.erase(entries.back().path);
    dropped.splice(dropped.begin(), entries, std::prev(entries.end()));
  }
}

std::shared_ptr<async::File> FileCache::Stripe::find_locked(const std::string& path) {
  auto found = by_path.find(path);
  if (found == by_path.end()) return nullptr;
  entries.splice(entries.begin(), entries, found->second);
  return found->second->file;
}

std::shared_ptr<async::File> FileCache::find(const std::string& path) {
  Stripe& stripe = stripe_of(path);
  std::lock_guard lock(stripe.mutex);
  return stripe.find_locked(path);
}

Result<std::shared_ptr<async::File>> FileCache::open(const std::string& path) {
  uint64_t forgotten = 0;
  {
    Stripe& stripe = stripe_of(path);
    std::lock_guard lock(stripe.mutex);
    if (auto file = stripe.find_locked(path)) return file;
    forgotten = stripe.forgotten;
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
  Stripe& stripe = stripe_of(path);
  std::lock_guard lock(stripe.mutex);
  if (auto other = stripe.find_locked(path)) return other;  // another thread opened it meanwhile
  // What was opened may have been renamed or removed since: then the path means another file by now.
  if (forgotten != stripe.forgotten) return file;
  stripe.entries.push_front({path, file});
  stripe.by_path[path] = stripe.entries.begin();
  stripe.drop_beyond_bound(dropped);
  return file;
}

void FileCache::forget(const std::string& path) {
  std::shared_ptr<async::File> closed;
  Stripe& stripe = stripe_of(path);
  std::lock_guard lock(stripe.mutex);
  ++stripe.forgotten;
  auto found = stripe.by_path.find(path);
  if (found == stripe.by_path.end()) return;
  closed = std::move(found->second->file);
  stripe.entries.erase(found->second);
  stripe.by_path.erase(found);
}

std::shared_ptr<const async::RangeSource> FileCache::lend(async::RangeSource source) {
  if (++*lent_ > max_lent_) {
    --*lent_;
    return nullptr;
  }
  const auto lent = std::make_shared<LentFile>(std::move(source), lent_);
  return {lent, &lent->source};
}

size_t FileCache::open_files() const {
  size_t count = 0;
  for (const Stripe& stripe : stripes_) {
    std::lock_guard lock(stripe.mutex);
    count += stripe.entries.size();
  }
  return count;
}

}  // namespace strom::log
