// KeySegment: an immutable local file that maps the hashes of keys to rows of some data files. A hash decides
// its block, so a search reads one block. Whatever is wrong with a segment, a call only reports it as
// damaged. Format: docs/formats/lake-cache.md. Calls block; one thread at a time.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/siphash.h"
#include "process/descriptor.h"

namespace strom::lake {

// 96 bits of a key's hash. In a segment, `row` counts through its files in their order.
struct KeyEntry {
  uint64_t high = 0;
  uint32_t low = 0;
  uint32_t row = 0;

  std::pair<uint64_t, uint32_t> hash() const { return {high, low}; }
  friend auto operator<=>(const KeyEntry&, const KeyEntry&) = default;
};

inline KeyEntry key_entry(const Hash128& secret, std::string_view key, uint32_t row) {
  const Hash128 hash = siphash128(secret, as_bytes(key));
  return {hash[0], static_cast<uint32_t>(hash[1]), row};
}

inline constexpr int64_t kKeyBlockBytes = 1024;
inline constexpr int64_t kMaxSegmentRows = UINT32_MAX;

struct SegmentFile {
  Hash128 id{};
  uint32_t rows = 0;
};

struct SegmentFooter {
  uint32_t salt = 0;         // It starts the checksum of each block.
  uint32_t home_blocks = 0;  // Hashes are spread evenly over these.
  uint32_t blocks = 0;       // The others take what has overflowed.
  std::vector<SegmentFile> files = {};

  Buffer encode() const;
  // `tail` ends with a footer.
  static std::optional<SegmentFooter> decode(ByteView tail);
};

// Appends the entries of a stored block, and returns false if it is damaged.
bool decode_key_block(ByteView block, uint32_t salt, uint32_t number, std::vector<KeyEntry>& entries);

// An estimate, without the footer.
int64_t segment_bytes(int64_t entries);

class KeySegment {
 public:
  static std::optional<KeySegment> open(process::Descriptor file);

  int descriptor() const { return file_.get(); }
  const SegmentFooter& footer() const { return footer_; }
  int64_t read_bytes() const { return read_bytes_; }

  // Calls `visit` with the `row` of a key and that of each entry with its hash. `keys` are sorted.
  bool find(std::span<const KeyEntry> keys, const std::function<void(uint32_t, uint32_t)>& visit);
  // Replaces `entries` with those of the next blocks from `block` on, which it advances.
  bool read_next(uint32_t& block, std::vector<KeyEntry>& entries);

 private:
  KeySegment(process::Descriptor file, SegmentFooter footer)
      : file_(std::move(file)), footer_(std::move(footer)) {}
  // Reads `ahead` blocks unless the window has this one.
  bool load(uint32_t block, uint32_t ahead, std::vector<KeyEntry>& entries);

  process::Descriptor file_;
  SegmentFooter footer_;
  Buffer window_;
  uint32_t window_start_ = 0;
  int64_t read_bytes_ = 0;
};

class KeySegmentWriter {
 public:
  // `entries` is the number of calls of add().
  KeySegmentWriter(process::Descriptor file, int64_t entries);

  // The entries come in ascending order of their hashes.
  void add(const KeyEntry& entry);
  // Returns nothing if a write has failed.
  std::optional<KeySegment> finish(std::vector<SegmentFile> files) &&;

 private:
  void close_block();
  void flush();

  process::Descriptor file_;
  SegmentFooter footer_;
  Buffer buffer_;  // Its last block is open.
  uint32_t count_ = 0;
  int64_t written_ = 0;
  bool has_failed_ = false;
};

}  // namespace strom::lake
