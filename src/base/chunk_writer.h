// ChunkWriter: collects output of unknown size in chunks that never move, so each byte is copied once. The
// chunks are small enough for the allocator to reuse, whereas it maps a large buffer afresh each time. One
// thread at a time.
#pragma once

#include <algorithm>
#include <cstring>
#include <utility>
#include <vector>

#include "base/bytes.h"

namespace strom {

class ChunkWriter {
 public:
  size_t size() const { return closed_bytes_ + static_cast<size_t>(at_ - chunk_.data()); }

  // Returns room for `count` contiguous bytes, which commit() then adds. It is meant for short fields,
  // because the rest of a chunk that is too small stays unused.
  uint8_t* prepare(size_t count) {
    if (count > room()) [[unlikely]]
      next_chunk(count);
    return at_;
  }
  // Ends the output at `end`, which lies in the current chunk.
  void commit(uint8_t* end) { at_ = end; }

  void append(ByteView bytes) {
    if (bytes.size() > room()) [[unlikely]] {
      const size_t head = room();
      at_ = std::copy_n(bytes.data(), head, at_);
      bytes = bytes.subspan(head);
      next_chunk(bytes.size());
    }
    std::copy_n(bytes.data(), bytes.size(), std::exchange(at_, at_ + bytes.size()));
  }

  // Returns the output in order. No slice is empty.
  std::vector<Slice> finish() && {
    close_chunk();
    return std::move(closed_);
  }

 private:
  static constexpr size_t kFirstChunk = 2 << 10;
  // The reference count shares the allocation, which should not exceed its size class.
  static constexpr size_t kLargestChunk = (256 << 10) - 64;

  size_t room() const { return static_cast<size_t>(end_ - at_); }
  void close_chunk() {
    const auto used = static_cast<size_t>(at_ - chunk_.data());
    if (used > 0) closed_.push_back(Slice(chunk_).sub(0, used));
    closed_bytes_ += used;
  }
  [[gnu::noinline]] void next_chunk(size_t least) {
    close_chunk();
    chunk_ = SharedBuffer(std::max(least, std::clamp(closed_bytes_, kFirstChunk, kLargestChunk)));
    at_ = chunk_.data();
    end_ = at_ + chunk_.size();
  }

  std::vector<Slice> closed_;
  size_t closed_bytes_ = 0;
  SharedBuffer chunk_;
  uint8_t* at_ = nullptr;
  uint8_t* end_ = nullptr;
};

}  // namespace strom
