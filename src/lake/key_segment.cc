#include "lake/key_segment.h"

#include <algorithm>
#include <random>

#include <sys/stat.h>

#include "base/crc32c.h"
#include "base/endian.h"
#include "process/cache_directory.h"

namespace strom::lake {

namespace {

constexpr uint32_t kSegmentMagic = 0x31494b53;  // "SKI1"
constexpr size_t kSegmentTrailerBytes = 24;
constexpr size_t kSegmentFileBytes = 20;
constexpr size_t kMaxSegmentFiles = size_t{1} << 20;
constexpr size_t kKeyEntryBytes = 16;  // A block's header has this size too.
constexpr uint32_t kBlockEntries = (kKeyBlockBytes / kKeyEntryBytes) - 1;
// A few searches in a hundred then go on in the next block.
constexpr int64_t kMeanBlockEntries = 56;
constexpr uint32_t kWindowBlocks = 64;

uint32_t home_block(uint64_t high, uint32_t blocks) {
  return static_cast<uint32_t>((high >> 32) * blocks >> 32);
}

uint32_t key_block_checksum(ByteView block, uint32_t salt, uint32_t number) {
  return crc32c(block.subspan(4), salt + number);
}

size_t footer_bytes(ByteView tail) {
  return kSegmentTrailerBytes + (kSegmentFileBytes * load_le<uint32_t>(&tail[tail.size() - 12]));
}

}  // namespace

int64_t segment_bytes(int64_t entries) { return ((entries / kMeanBlockEntries) + 1) * kKeyBlockBytes; }

Buffer SegmentFooter::encode() const {
  Buffer stored(kSegmentTrailerBytes + (kSegmentFileBytes * files.size()));
  uint8_t* next = stored.data();
  const auto put = [&next](auto value) {
    store_le(next, value);
    next += sizeof value;
  };
  for (const SegmentFile& file : files) {
    put(file.id[0]);
    put(file.id[1]);
    put(file.rows);
  }
  for (const uint32_t value : {salt, home_blocks, blocks, static_cast<uint32_t>(files.size()), kSegmentMagic})
    put(value);
  put(crc32c(ByteView(stored).first(stored.size() - 4)));
  return stored;
}

std::optional<SegmentFooter> SegmentFooter::decode(ByteView tail) {
  if (tail.size() < kSegmentTrailerBytes || footer_bytes(tail) > tail.size()) return std::nullopt;
  tail = tail.last(footer_bytes(tail));
  const auto field = [&](size_t i) { return load_le<uint32_t>(&tail.last(kSegmentTrailerBytes)[4 * i]); };
  if (field(4) != kSegmentMagic || field(5) != crc32c(tail.first(tail.size() - 4))) return std::nullopt;
  SegmentFooter footer{field(0), field(1), field(2)};
  int64_t rows = 0;
  for (; tail.size() > kSegmentTrailerBytes; tail = tail.subspan(kSegmentFileBytes)) {
    footer.files.push_back(
        {{load_le<uint64_t>(tail.data()), load_le<uint64_t>(&tail[8])}, load_le<uint32_t>(&tail[16])});
    rows += footer.files.back().rows;
  }
  if (footer.home_blocks == 0 || footer.blocks < footer.home_blocks || rows > kMaxSegmentRows)
    return std::nullopt;
  return footer;
}

bool decode_key_block(ByteView block, uint32_t salt, uint32_t number, std::vector<KeyEntry>& entries) {
  if (std::ssize(block) != kKeyBlockBytes) return false;
  const auto count = load_le<uint32_t>(&block[4]);
  // A hole in the file must not pass, whatever the salt.
  if (count > kBlockEntries || load_le<uint32_t>(&block[8]) != kSegmentMagic ||
      load_le<uint32_t>(block.data()) != key_block_checksum(block, salt, number))
    return false;
  static_assert(sizeof(KeyEntry) == kKeyEntryBytes && std::endian::native == std::endian::little);
  entries.resize(entries.size() + count);
  std::copy_n(&block[kKeyEntryBytes], count * kKeyEntryBytes,
              reinterpret_cast<uint8_t*>(entries.data() + entries.size() - count));
  return true;
}

std::optional<KeySegment> KeySegment::open(process::Descriptor file) {
  struct stat status{};
  Buffer tail(kSegmentTrailerBytes);
  if (::fstat(file.get(), &status) != 0 ||
      !process::read_at(file.get(), status.st_size - std::ssize(tail), tail) ||
      footer_bytes(tail) > kMaxSegmentFiles * kSegmentFileBytes)
    return std::nullopt;
  tail.resize(footer_bytes(tail));
  const int64_t start = status.st_size - std::ssize(tail);
  auto footer = process::read_at(file.get(), start, tail) ? SegmentFooter::decode(tail) : std::nullopt;
  if (!footer || footer->blocks * kKeyBlockBytes != start) return std::nullopt;
  return KeySegment(std::move(file), *std::move(footer));
}

bool KeySegment::load(uint32_t block, uint32_t ahead, std::vector<KeyEntry>& entries) {
  if (block < window_start_ || (block - window_start_) * kKeyBlockBytes >= std::ssize(window_)) {
    window_start_ = block;
    window_.resize(static_cast<size_t>(std::min(ahead, footer_.blocks - block) * kKeyBlockBytes));
    read_bytes_ += std::ssize(window_);
    if (!process::read_at(file_.get(), block * kKeyBlockBytes, window_)) window_.clear();
  }
  const auto at = static_cast<size_t>((block - window_start_) * kKeyBlockBytes);
  return !window_.empty() &&
         decode_key_block(ByteView(window_).subspan(at, kKeyBlockBytes), footer_.salt, block, entries);
}

bool KeySegment::find(std::span<const KeyEntry> keys, const std::function<void(uint32_t, uint32_t)>& visit) {
  const uint32_t ahead = keys.size() >= footer_.blocks ? kWindowBlocks : 1;
  std::vector<KeyEntry> entries;
  std::optional<uint32_t> loaded;
  for (const KeyEntry& key : keys) {
    for (uint32_t block = home_block(key.high, footer_.home_blocks); block < footer_.blocks; ++block) {
      if (std::exchange(loaded, block) != block) {
        entries.clear();
        if (!load(block, ahead, entries)) return false;
      }
      auto entry = std::ranges::lower_bound(entries, key.hash(), {}, &KeyEntry::hash);
      for (; entry != entries.end() && entry->hash() == key.hash(); ++entry) visit(key.row, entry->row);
      if (entry != entries.end() || entries.size() < kBlockEntries) break;
    }
  }
  return true;
}

bool KeySegment::read_next(uint32_t& block, std::vector<KeyEntry>& entries) {
  entries.clear();
  while (block < footer_.blocks && entries.empty()) {
    if (!load(block++, kWindowBlocks, entries)) return false;
  }
  return true;
}

KeySegmentWriter::KeySegmentWriter(process::Descriptor file, int64_t entries)
    : file_(std::move(file)),
      footer_{std::random_device()(), static_cast<uint32_t>(segment_bytes(entries) / kKeyBlockBytes)},
      buffer_(kKeyBlockBytes) {}

void KeySegmentWriter::add(const KeyEntry& entry) {
  while (count_ == kBlockEntries || footer_.blocks < home_block(entry.high, footer_.home_blocks))
    close_block();
  std::copy_n(reinterpret_cast<const uint8_t*>(&entry), kKeyEntryBytes,
              &buffer_[buffer_.size() - kKeyBlockBytes + (++count_ * kKeyEntryBytes)]);
}

void KeySegmentWriter::close_block() {
  const MutableBytes block = MutableBytes(buffer_).last(kKeyBlockBytes);
  store_le(&block[4], std::exchange(count_, 0));
  store_le(&block[8], kSegmentMagic);
  store_le(block.data(), key_block_checksum(block, footer_.salt, footer_.blocks++));
  if (std::ssize(buffer_) == kWindowBlocks * kKeyBlockBytes) flush();
  buffer_.resize(buffer_.size() + kKeyBlockBytes);
}

void KeySegmentWriter::flush() {
  has_failed_ = has_failed_ || !process::write_at(file_.get(), written_, buffer_);
  written_ += std::ssize(buffer_);
  buffer_.clear();
}

std::optional<KeySegment> KeySegmentWriter::finish(std::vector<SegmentFile> files) && {
  while (count_ > 0 || footer_.blocks < footer_.home_blocks) close_block();
  buffer_.resize(buffer_.size() - kKeyBlockBytes);
  footer_.files = std::move(files);
  append(buffer_, footer_.encode());
  flush();
  return has_failed_ ? std::nullopt : KeySegment::open(std::move(file_));
}

}  // namespace strom::lake
