#include "lake/read_cache.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "async/thread_worker.h"

namespace strom::lake {
namespace {

// They only wait for the store, so their number does not depend on the CPU cores.
constexpr size_t kPrefetchThreads = 32;
constexpr int64_t kShelfEntryBytes = 1024;  // an estimate for the keys and the bookkeeping
constexpr int64_t kMinFileWindowBytes = int64_t{1} << 20;
constexpr int64_t kMaxFileWindowBytes = int64_t{16} << 20;

}  // namespace

void ReadCache::Shelf::put(const Key& key, std::shared_ptr<void> value, int64_t size) {
  if (const auto known = entries.find(key); known != entries.end()) erase(known);
  entries[key] = {std::move(value), size + kShelfEntryBytes, order.insert(order.end(), key)};
  bytes += size + kShelfEntryBytes;
  trim();
}

ReadCache::Shelf::Iterator ReadCache::Shelf::erase(Iterator entry) {
  bytes -= entry->second.bytes;
  order.erase(entry->second.position);
  return entries.erase(entry);
}

void ReadCache::Shelf::trim() {
  while (bytes > max_bytes) erase(entries.find(order.front()));
}

ReadCache::ReadCache(ReadCacheOptions options, const Clock& clock)
    : options_(std::move(options)),
      disk_(options_.disk, clock),
      requests_{.max_bytes = options_.memory_bytes},
      parsed_{.max_bytes = options_.memory_bytes / 4} {
  STROM_CHECK(options_.memory_bytes >= 0 && options_.readers > 0, "invalid options of the read cache");
}

void ReadCache::check_disk() {
  std::call_once(disk_checked_, [this] {
    if (options_.disk.max_bytes == 0 || !options_.warn || disk_.directory().is_usable()) return;
    options_.warn(
        fmt::format("cannot write the lake cache in {}, so queries download their files each time; "
                    "set strom.lake.cache.dir to a writable directory, or strom.lake.cache.size to 0",
                    fmt::join(options_.disk.parents, " or ")));
  });
}

int64_t ReadCache::file_window_bytes() const {
  return std::clamp(options_.memory_bytes / 2 / static_cast<int64_t>(options_.readers), kMinFileWindowBytes,
                    kMaxFileWindowBytes);
}

CachedRequestPtr ReadCache::find_locked(const std::string& key, int64_t block) {
  const auto next = requests_.entries.upper_bound({key, block});
  if (next == requests_.entries.begin()) return nullptr;
  auto request = std::static_pointer_cast<CachedRequest>(std::prev(next)->second.value);
  return request->key == key && block < request->end_block ? request : nullptr;
}

CachedRequestPtr ReadCache::find(const std::string& key, int64_t block) {
  const std::scoped_lock lock(mutex_);
  return find_locked(key, block);
}

CachedRequestPtr ReadCache::add(const CachedRequestPtr& wanted) {
  const std::scoped_lock lock(mutex_);
  if (CachedRequestPtr known = find_locked(wanted->key, wanted->first_block)) return known;
  const Shelf::Key key{wanted->key, wanted->first_block};
  if (const auto next = requests_.entries.upper_bound(key); next != requests_.entries.end() &&
                                                            next->first.first == key.first &&
                                                            next->first.second < wanted->end_block) {
    wanted->end_block = next->first.second;
    wanted->blob.bytes = (wanted->end_block - wanted->first_block) * kCacheBlockBytes;
  }
  requests_.put(key, wanted, std::clamp<int64_t>(wanted->blob.bytes, 0, options_.memory_bytes / 2));
  return wanted;
}

ReadCache::Shelf::Iterator ReadCache::entry_of(const CachedRequest& request) {
  const auto found = requests_.entries.find({request.key, request.first_block});
  const bool is_same = found != requests_.entries.end() && found->second.value.get() == &request;
  return is_same ? found : requests_.entries.end();
}

void ReadCache::set_size(const CachedRequest& request, int64_t bytes) {
  const std::scoped_lock lock(mutex_);
  const auto entry = entry_of(request);
  if (entry == requests_.entries.end()) return;
  requests_.bytes -= std::exchange(entry->second.bytes, bytes + kShelfEntryBytes);
  requests_.bytes += entry->second.bytes;
  requests_.trim();
}

void ReadCache::drop(const CachedRequest& request) {
  const std::scoped_lock lock(mutex_);
  if (const auto entry = entry_of(request); entry != requests_.entries.end()) requests_.erase(entry);
}

std::shared_ptr<void> ReadCache::find_parsed(const std::string& key) {
  const std::scoped_lock lock(mutex_);
  const auto found = parsed_.entries.find({key, 0});
  if (found == parsed_.entries.end()) return nullptr;
  parsed_.order.splice(parsed_.order.end(), parsed_.order, found->second.position);
  return found->second.value;
}

void ReadCache::keep_parsed(const std::string& key, std::shared_ptr<void> value, int64_t bytes) {
  const std::scoped_lock lock(mutex_);
  if (bytes < parsed_.max_bytes) parsed_.put({key, 0}, std::move(value), bytes);
}

void ReadCache::forget(const std::string& key) {
  disk_.remove(key);
  const std::scoped_lock lock(mutex_);
  for (Shelf* shelf : {&requests_, &parsed_}) {
    auto entry = shelf->entries.lower_bound({key, 0});
    while (entry != shelf->entries.end() && entry->first.first == key) entry = shelf->erase(entry);
  }
}

void ReadCache::submit(async::Callback work) {
  const std::scoped_lock lock(mutex_);
  if (threads_ == nullptr) threads_ = std::make_unique<async::ThreadWorker>(kPrefetchThreads, "prefetch");
  threads_->submit(std::move(work));
}

}  // namespace strom::lake
