#include "lake/disk_cache.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/endian.h"

namespace strom::lake {
namespace {

constexpr std::string_view kCacheMagic = "SLC1";
constexpr size_t kSlotHeaderBytes = 8;
constexpr size_t kSlotBytes = kSlotHeaderBytes + size_t{kCacheBlockBytes};

// A collision only makes two keys evict each other, because a file has its whole key.
uint64_t cache_name_of(std::string_view key) { return std::hash<std::string_view>()(key); }

Buffer cache_header(std::string_view key) {
  Buffer header(kCacheMagic.size() + 4);
  std::ranges::copy(kCacheMagic, header.begin());
  store_le(&header[kCacheMagic.size()], static_cast<uint32_t>(key.size()));
  append(header, as_bytes(key));
  return header;
}

int64_t slot_offset(std::string_view key, int64_t index) {
  return static_cast<int64_t>(process::kCacheStampBytes + kCacheMagic.size() + 4 + key.size()) +
         (index * int64_t{kSlotBytes});
}

uint32_t block_checksum(std::string_view key, int64_t index, ByteView bytes) {
  std::array<uint8_t, 8> position{};
  store_le(position.data(), index);
  return crc32c(bytes, crc32c(position, crc32c(as_bytes(key))));
}

}  // namespace

// The length is stored plus one, so that a hole is not an empty block.
Buffer encode_cache_block(std::string_view key, int64_t index, ByteView bytes) {
  STROM_CHECK(std::ssize(bytes) <= kCacheBlockBytes, "a block of the cache is too large");
  Buffer slot(kSlotHeaderBytes);
  store_le(slot.data(), static_cast<uint32_t>(bytes.size() + 1));
  store_le(&slot[4], block_checksum(key, index, bytes));
  append(slot, bytes);
  return slot;
}

std::optional<ByteView> decode_cache_block(std::string_view key, int64_t index, ByteView slot) {
  if (slot.size() < kSlotHeaderBytes) return std::nullopt;
  const size_t stored_length = load_le<uint32_t>(slot.data());
  if (stored_length == 0 || stored_length - 1 > std::min(slot.size(), kSlotBytes) - kSlotHeaderBytes)
    return std::nullopt;
  const ByteView bytes = slot.subspan(kSlotHeaderBytes, stored_length - 1);
  if (load_le<uint32_t>(&slot[4]) != block_checksum(key, index, bytes)) return std::nullopt;
  return bytes;
}

int DiskCache::Reader::file() {
  if (!file_) {
    file_ = cache_.directory_.open(cache_name_of(key_));
    const Buffer header = cache_header(key_);
    Buffer stored(header.size());
    if (!process::read_at(file_->get(), process::kCacheStampBytes, stored) || stored != header)
      file_->reset();
  }
  return file_->get();
}

bool DiskCache::Reader::has(int64_t index) {
  std::array<uint8_t, 4> length{};
  return file() >= 0 && process::read_at(file(), slot_offset(key_, index), length) &&
         load_le<uint32_t>(length.data()) != 0;
}

std::optional<ByteView> DiskCache::Reader::block(int64_t index) {
  if (file() < 0) return std::nullopt;
  if (slot_.size() == 0) slot_ = SharedBuffer(kSlotBytes);
  const ssize_t count = ::pread(file(), slot_.data(), kSlotBytes, slot_offset(key_, index));
  return decode_cache_block(key_, index,
                            slot_.bytes().first(static_cast<size_t>(std::max<ssize_t>(count, 0))));
}

void DiskCache::write(const std::string& key, int64_t first, int64_t count, ByteView bytes) {
  const int64_t stored_bytes = std::ssize(bytes) + (count * int64_t{kSlotHeaderBytes});
  directory_.write(cache_name_of(key), cache_header(key), stored_bytes, [&](int file) {
    for (int64_t index = first; index < first + count; ++index) {
      const ByteView block = bytes.first(std::min(bytes.size(), size_t{kCacheBlockBytes}));
      if (!process::write_at(file, slot_offset(key, index), encode_cache_block(key, index, block))) return;
      bytes = bytes.subspan(block.size());
    }
  });
}

void DiskCache::write_blocks(const std::string& key, int64_t first, ByteView bytes) {
  write(key, first, (std::ssize(bytes) + kCacheBlockBytes - 1) / kCacheBlockBytes, bytes);
}

void DiskCache::write_value(const std::string& key, ByteView bytes) {
  write(key, 0, (std::ssize(bytes) / kCacheBlockBytes) + 1, bytes);
}

std::optional<Buffer> DiskCache::read_value(const std::string& key) {
  Reader reader(*this, key);
  Buffer value;
  for (int64_t index = 0; const std::optional<ByteView> block = reader.block(index); ++index) {
    append(value, *block);
    if (std::ssize(*block) < kCacheBlockBytes) return value;
  }
  return std::nullopt;
}

void DiskCache::remove(const std::string& key) { directory_.remove(cache_name_of(key)); }

}  // namespace strom::lake
