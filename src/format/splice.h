// Splice: output that is assembled from ranges of a source buffer and from new bytes. Long ranges are shared
// with the source, not copied. One thread at a time.
#pragma once

#include <vector>

#include "base/bytes.h"
#include "base/raw_buffer.h"

namespace strom::format {

class Splice {
 public:
  // A place between two pieces.
  struct Mark {
    size_t piece = 0;
    size_t size = 0;   // of the output before it
    size_t owned = 0;  // how many of those bytes are not shared
  };

  explicit Splice(Slice source) : source_(std::move(source)) {}

  size_t size() const { return size_; }
  // Starts a new piece.
  Mark mark();
  // Discards everything after the mark.
  void truncate(Mark mark);

  // `range` is part of the source.
  void add_source(ByteView range);
  void add(ByteView bytes);
  void add_zeros(size_t count);
  // Adds `count` bytes for the caller to write. They are valid until the next addition.
  uint8_t* extend(size_t count);
  // The bytes that add() was given directly after the mark. Valid until the next addition.
  uint8_t* at(Mark mark) { return const_cast<uint8_t*>(owned_.data()) + mark.owned; }

  // The CRC32C of the output after the mark, without its first `skip` bytes, which add() was given. It is
  // derived from `crc`, the stored checksum of `covered`: the part of the source that this output was made
  // from. So the longest shared range is not read, and corruption in `covered` still fails the reader's
  // check.
  uint32_t derive_crc(Mark mark, size_t skip, ByteView covered, uint32_t crc) const;

  std::vector<Slice> finish() &&;

 private:
  struct Piece {
    bool shared = false;
    size_t start = 0;  // in the source if shared, otherwise in owned_
    size_t size = 0;
  };
  void count_owned(size_t count);
  ByteView view(const Piece& piece) const;

  Slice source_;
  RawBuffer owned_;
  std::vector<Piece> pieces_;
  size_t size_ = 0;
  bool extendable_ = false;  // the last piece is owned, and no mark follows it
};

}  // namespace strom::format
