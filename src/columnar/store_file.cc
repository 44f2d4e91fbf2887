#include "columnar/store_file.h"

#include <map>
#include <mutex>

#include <arrow/buffer.h>
#include <arrow/io/interfaces.h>

#include "lake/caching_store.h"

namespace strom::columnar {

namespace {

class StoreFile final : public arrow::io::RandomAccessFile {
 public:
  StoreFile(lake::Store& store, std::string path, int64_t size, const std::vector<CoalescedRange>& ranges,
            const std::vector<lake::Extent>& planned)
      : store_(store), path_(std::move(path)), size_(size) {
    for (const CoalescedRange& range : ranges) coalesced_[range.end] = {range};
    if (planned.empty()) return;
    std::vector<int64_t> sizes;
    for (const lake::Extent& extent : planned) {
      planned_[extent.end] = sizes.size();
      sizes.push_back(extent.end - extent.start);
    }
    prefetcher_.emplace(store, std::move(sizes), [this, planned](size_t index) {
      store_.caching()->prefetch_blocks(path_, size_, planned[index]);
    });
    prefetcher_->advance(0);
  }

  // NOLINTBEGIN(readability-identifier-naming)
  using RandomAccessFile::ReadAt;
  arrow::Result<std::shared_ptr<arrow::Buffer>> ReadAt(int64_t position, int64_t count) override {
    if (position < 0 || count < 0 || position > size_) return arrow::Status::IOError("read outside the file");
    count = std::min(count, size_ - position);
    ARROW_ASSIGN_OR_RAISE(auto slice, read_coalesced(position, count));
    if (slice != nullptr) return slice;
    if (count >= kReadAheadBytes || prefetcher_) return fetch(position, count);
    const std::scoped_lock lock(mutex_);
    if (window_ == nullptr || position < window_start_ ||
        position + count > window_start_ + window_->size()) {
      const int64_t start = std::clamp<int64_t>(size_ - kReadAheadBytes, 0, position);
      ARROW_ASSIGN_OR_RAISE(window_, fetch(start, std::min(kReadAheadBytes, size_ - start)));
      window_start_ = start;
    }
    return window_->CopySlice(position - window_start_, count);
  }
  arrow::Result<int64_t> ReadAt(int64_t position, int64_t count, void* out) override {
    ARROW_ASSIGN_OR_RAISE(const auto bytes, ReadAt(position, count));
    std::copy_n(bytes->data(), bytes->size(), static_cast<uint8_t*>(out));
    return bytes->size();
  }
  arrow::Result<std::shared_ptr<arrow::Buffer>> Read(int64_t count) override {
    ARROW_ASSIGN_OR_RAISE(auto bytes, ReadAt(position_, count));
    position_ += bytes->size();
    return bytes;
  }
  arrow::Result<int64_t> Read(int64_t count, void* out) override {
    ARROW_ASSIGN_OR_RAISE(const int64_t read, ReadAt(position_, count, out));
    position_ += read;
    return read;
  }
  arrow::Status Seek(int64_t position) override {
    position_ = position;
    return arrow::Status::OK();
  }
  arrow::Result<int64_t> Tell() const override { return position_; }
  arrow::Result<int64_t> GetSize() override { return size_; }
  arrow::Status Close() override { return arrow::Status::OK(); }
  bool closed() const override { return false; }
  // NOLINTEND(readability-identifier-naming)

 private:
  struct HeldRange {
    CoalescedRange range;
    std::shared_ptr<arrow::Buffer> bytes = nullptr;
  };

  // Returns null unless a coalesced range has all the bytes.
  arrow::Result<std::shared_ptr<arrow::Buffer>> read_coalesced(int64_t position, int64_t count) {
    const std::scoped_lock lock(mutex_);
    std::shared_ptr<arrow::Buffer> slice;
    const auto found = coalesced_.upper_bound(position);
    if (found == coalesced_.end() || position < found->second.range.start) return slice;
    auto& [range, bytes] = found->second;
    if (position + count <= range.end) {
      if (bytes == nullptr) {
        ARROW_ASSIGN_OR_RAISE(bytes, fetch(range.start, range.end - range.start));
      }
      slice = arrow::SliceBuffer(bytes, position - range.start, count);
    }
    if (--range.reads == 0) coalesced_.erase(found);
    return slice;
  }

  arrow::Result<std::shared_ptr<arrow::Buffer>> fetch(int64_t position, int64_t count) {
    prefetch_from(position);
    auto bytes =
        is_cached_file(store_, path_)
            ? store_.caching()->read_blocks(path_, size_, {position, position + count})
            : store_.read_range(path_, static_cast<uint64_t>(position), static_cast<uint64_t>(count));
    if (!bytes.ok()) return arrow::Status::IOError(bytes.error().message);
    if (std::ssize(*bytes) != count)
      return arrow::Status::IOError("the file is shorter than ", size_, " bytes");
    prefetch_from(position + count - 1);
    return arrow::Buffer::FromVector(*std::move(bytes));
  }

  void prefetch_from(int64_t position) {
    const auto found = planned_.upper_bound(position);
    if (found == planned_.end()) return;
    const std::scoped_lock lock(prefetcher_mutex_);
    prefetcher_->advance(found->second);
  }

  lake::Store& store_;
  const std::string path_;
  const int64_t size_;
  int64_t position_ = 0;
  std::mutex mutex_;
  std::shared_ptr<arrow::Buffer> window_;
  int64_t window_start_ = 0;
  std::map<int64_t, HeldRange> coalesced_;  // by end
  std::map<int64_t, size_t> planned_;       // the index of each planned extent, by its end
  std::mutex prefetcher_mutex_;
  std::optional<lake::Prefetcher> prefetcher_;
};

}  // namespace

bool is_cached_file(lake::Store& store, const std::string& path) {
  return store.caching() != nullptr && lake::CachingStore::is_remote(path);
}

std::shared_ptr<arrow::io::RandomAccessFile> open_store_file(lake::Store& store, std::string path,
                                                             int64_t bytes,
                                                             const std::vector<CoalescedRange>& ranges,
                                                             const std::vector<lake::Extent>& planned) {
  return std::make_shared<StoreFile>(store, std::move(path), bytes, ranges, planned);
}

}  // namespace strom::columnar
