#include "lake/caching_store.h"

#include <algorithm>

#include "base/object_stores.h"

namespace strom::lake {
namespace {

// Larger extents are fetched by several requests at once.
constexpr int64_t kBlocksPerRequest = 32;

int64_t blocks_in(int64_t bytes) { return (bytes + kCacheBlockBytes - 1) / kCacheBlockBytes; }

// The end of the blocks from `first` on that one request fetches. It stops before a block that is on the
// disk, unless `first` is too: that one is corrupt then, and its neighbours may well be.
int64_t end_of_request(DiskCache::Reader& disk, int64_t first, int64_t end) {
  end = std::min(end, first + kBlocksPerRequest);
  if (disk.has(first)) return end;
  int64_t block = first + 1;
  while (block < end && !disk.has(block)) ++block;
  return block;
}

Error refuse_change(const std::string& path) {
  return make_error(ErrorCode::kStorage, "cannot change {}: the lake was opened for queries", path);
}

}  // namespace

Status CachingStore::write(const std::string& path, Buffer /*content*/) { return refuse_change(path); }
Result<bool> CachingStore::create(const std::string& path, Buffer /*content*/) { return refuse_change(path); }
Status CachingStore::upload(const std::string& /*local_path*/, const std::string& path) {
  return refuse_change(path);
}
Status CachingStore::remove(const std::string& path) { return refuse_change(path); }

std::string CachingStore::key_of(const Blob& blob) const {
  return fmt::format("{}\n{} {} {:x}\n{}", scope_, blob.bytes, blob.offset, blob.version, blob.path);
}

std::string CachingStore::file_key(const std::string& path, int64_t size) const {
  return fmt::format("{}\n{}\n{}", scope_, size, path);
}

Result<std::vector<fs::FileEntry>> CachingStore::list(const std::string& directory) {
  std::vector<fs::FileEntry> entries = STROM_TRY(plain_.list(directory));
  const std::scoped_lock lock(mutex_);
  if (is_remote(directory)) listings_[directory] = entries;
  return entries;
}

std::optional<Blob> CachingStore::listed(const std::string& path) {
  const size_t slash = path.rfind('/');
  const std::scoped_lock lock(mutex_);
  const auto listing = listings_.find(path.substr(0, slash));
  if (listing == listings_.end()) return std::nullopt;
  const std::string name = path.substr(slash + 1);
  const auto entry = std::ranges::lower_bound(listing->second, name, {}, &fs::FileEntry::name);
  if (entry == listing->second.end() || entry->name != name || entry->etag_hash == 0) return std::nullopt;
  // The file may be replaced between the listing and the read. With the time in its version, no later listing
  // leads to what was then cached.
  const uint64_t version = (entry->etag_hash * 31) + static_cast<uint64_t>(entry->modified_ms);
  return Blob{
      .path = path, .bytes = static_cast<int64_t>(entry->size), .version = std::max<uint64_t>(version, 1)};
}

bool CachingStore::is_remote(std::string_view path) { return is_object_uri(normalize_path(path)); }

Result<std::optional<Buffer>> CachingStore::read(const std::string& path) {
  const std::optional<Blob> blob = listed(path);
  return blob ? read_cached(*blob) : plain_.read(path);
}

void CachingStore::prefetch_listed(const std::string& path) {
  if (const std::optional<Blob> blob = listed(path)) prefetch(*blob);
}

void CachingStore::note_miss() {
  if (has_missed_.exchange(true)) return;
  cache_.check_disk();
  note_opened("");
}

void CachingStore::note_opened(const std::string& path) const {
  if (observer_) observer_(path);
}

// The bytes reach the disk before any reader sees them, because a query process exits right after its result.
const Result<std::optional<Buffer>>& CachingStore::content_of(CachedRequest& request) {
  std::call_once(request.made, [&] {
    const Blob& blob = request.blob;
    request.content = read_blob(plain_, blob);
    const bool has_exact_size = !request.is_value || blob.version != 0;
    if (!request.content.ok() || !*request.content ||
        (has_exact_size && std::ssize(**request.content) != blob.bytes)) {
      cache_.drop(request);
      return;
    }
    const Buffer& bytes = **request.content;
    if (request.is_value) {
      cache_.disk().write_value(request.key, bytes);
    } else {
      cache_.disk().write_blocks(request.key, request.first_block, bytes);
    }
    cache_.set_size(request, std::ssize(bytes));
  });
  return request.content;
}

Result<std::optional<Buffer>> CachingStore::read_cached(const Blob& blob) {
  const std::string key = key_of(blob);
  CachedRequestPtr request = cache_.find(key, 0);
  if (request == nullptr) {
    if (std::optional<Buffer> stored = cache_.disk().read_value(key)) return stored;
    request = cache_.add(std::make_shared<CachedRequest>(key, blob));
    note_miss();
  }
  return content_of(*request);
}

void CachingStore::prefetch(const Blob& blob) {
  if (!is_remote(blob.path)) return;
  const std::string key = key_of(blob);
  if (cache_.find(key, 0) != nullptr || DiskCache::Reader(cache_.disk(), key).has(0)) return;
  const auto wanted = std::make_shared<CachedRequest>(key, blob);
  if (cache_.add(wanted) == wanted) enqueue(wanted);
}

CachedRequestPtr CachingStore::block_request(const std::string& path, int64_t size, Extent blocks) const {
  const int64_t offset = blocks.start * kCacheBlockBytes;
  auto request = std::make_shared<CachedRequest>(
      file_key(path, size), Blob{path, std::min(blocks.end * kCacheBlockBytes, size) - offset, offset});
  request->first_block = blocks.start;
  request->end_block = blocks.end;
  request->is_value = false;
  return request;
}

Result<Buffer> CachingStore::read_blocks(const std::string& path, int64_t size, Extent extent) {
  STROM_CHECK(extent.start >= 0 && extent.start <= extent.end && extent.end <= size,
              "a read outside its file");
  const std::string key = file_key(path, size);
  DiskCache::Reader disk(cache_.disk(), key);
  Buffer result;
  result.reserve(static_cast<size_t>(extent.end - extent.start));
  for (int64_t position = extent.start; position < extent.end; position = extent.start + std::ssize(result)) {
    const int64_t block = position / kCacheBlockBytes;
    int64_t offset = block * kCacheBlockBytes;
    CachedRequestPtr request = cache_.find(key, block);
    std::optional<ByteView> bytes = request == nullptr ? disk.block(block) : std::nullopt;
    if (!bytes || std::ssize(*bytes) != std::min(kCacheBlockBytes, size - offset)) {
      if (request == nullptr) {
        request = cache_.add(
            block_request(path, size, {block, end_of_request(disk, block, blocks_in(extent.end))}));
        note_miss();
      }
      const int64_t rest = request->end_block * kCacheBlockBytes;
      prefetch_blocks(path, size, {rest, std::min(extent.end, rest + cache_.file_window_bytes())});
      const auto& content = content_of(*request);
      if (!content.ok()) return content.error();
      bytes = ByteView(**content);
      offset = request->blob.offset;
    }
    const int64_t count = std::min(offset + std::ssize(*bytes), extent.end) - position;
    if (count <= 0) break;
    append(result, bytes->subspan(static_cast<size_t>(position - offset), static_cast<size_t>(count)));
  }
  return result;
}

void CachingStore::prefetch_blocks(const std::string& path, int64_t size, Extent extent) {
  if (extent.start < 0 || extent.start >= extent.end || extent.end > size) return;
  const std::string key = file_key(path, size);
  DiskCache::Reader disk(cache_.disk(), key);
  const int64_t end = blocks_in(extent.end);
  for (int64_t block = extent.start / kCacheBlockBytes; block < end;) {
    CachedRequestPtr request = cache_.find(key, block);
    if (request == nullptr && !disk.has(block)) {
      const CachedRequestPtr wanted = block_request(path, size, {block, end_of_request(disk, block, end)});
      request = cache_.add(wanted);
      if (request == wanted) enqueue(wanted);
    }
    block = request != nullptr ? request->end_block : block + 1;
  }
}

// A reader that needs the bytes before a thread is free makes the request itself. One that the cache has
// dropped for lack of room is not made.
void CachingStore::enqueue(const CachedRequestPtr& request) {
  submit([this, weak = std::weak_ptr(request)](bool wanted) {
    const CachedRequestPtr queued = weak.lock();
    if (queued == nullptr) return;
    if (wanted) {
      (void)content_of(*queued);
    } else {
      cache_.drop(*queued);
    }
  });
}

void CachingStore::submit(std::function<void(bool wanted)> work) {
  {
    const std::scoped_lock lock(mutex_);
    ++submitted_;
  }
  cache_.submit([this, work = std::move(work)] {
    work(!stopping_);
    const std::scoped_lock lock(mutex_);
    if (--submitted_ == 0) idle_.notify_all();
  });
}

void CachingStore::stop_prefetching() {
  std::unique_lock lock(mutex_);
  stopping_ = true;
  idle_.wait(lock, [this] { return submitted_ == 0; });
  stopping_ = false;
}

void CachingStore::end_statement() {
  stop_prefetching();
  observer_ = nullptr;
  has_missed_ = false;
  const std::scoped_lock lock(mutex_);
  listings_.clear();
}

}  // namespace strom::lake
