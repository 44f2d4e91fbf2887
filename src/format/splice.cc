#include "format/splice.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/crc32c.h"

namespace strom::format {

namespace {

// Copying and checksumming a shorter range costs less than another entry in a vectored write.
constexpr size_t kMinSharedBytes = 2048;

// CRC32C's polynomial is x + 1 times a primitive one of degree 31, so this many zero bytes change nothing.
constexpr size_t kCrcPeriod = (size_t{1} << 31) - 1;

// The inverse of joined_crc32c(): the checksum of what precedes the last `size` bytes.
uint32_t leading_crc32c(uint32_t whole, uint32_t last, size_t size) {
  return size == 0 ? whole : joined_crc32c(whole ^ last, 0, kCrcPeriod - size % kCrcPeriod);
}

}  // namespace

Splice::Mark Splice::mark() {
  extendable_ = false;
  return {.piece = pieces_.size(), .size = size_, .owned = owned_.size()};
}

void Splice::truncate(Mark mark) {
  pieces_.resize(mark.piece);
  owned_.truncate(mark.owned);
  size_ = mark.size;
  extendable_ = false;
}

void Splice::add_source(ByteView range) {
  if (range.size() < kMinSharedBytes) return add(range);
  pieces_.push_back(
      {.shared = true, .start = static_cast<size_t>(range.data() - source_.data()), .size = range.size()});
  size_ += range.size();
  extendable_ = false;
}

void Splice::add(ByteView bytes) {
  owned_.append(bytes);
  count_owned(bytes.size());
}

void Splice::add_zeros(size_t count) {
  owned_.append_zeros(count);
  count_owned(count);
}

uint8_t* Splice::extend(size_t count) {
  uint8_t* const bytes = owned_.extend(count);
  count_owned(count);
  return bytes;
}

void Splice::count_owned(size_t count) {
  if (count == 0) return;
  if (!std::exchange(extendable_, true)) pieces_.push_back({.start = owned_.size() - count});
  pieces_.back().size += count;
  size_ += count;
}

ByteView Splice::view(const Piece& piece) const {
  return (piece.shared ? source_.view() : ByteView(owned_)).subspan(piece.start, piece.size);
}

uint32_t Splice::derive_crc(Mark mark, size_t skip, ByteView covered, uint32_t crc) const {
  const auto pieces = std::span(pieces_).subspan(mark.piece);
  const auto longest =
      std::ranges::max_element(pieces, {}, [](const Piece& piece) { return piece.shared ? piece.size : 0; });
  uint32_t result = 0;
  for (const Piece& piece : pieces) {
    const ByteView bytes = view(piece).subspan(std::exchange(skip, 0));
    if (!piece.shared || &piece != &*longest) {
      result = crc32c(bytes, result);
      continue;
    }
    // CRCs are linear: exchanging what precedes the range changes the sum by the shifted difference.
    const ByteView before = covered.first(static_cast<size_t>(bytes.data() - covered.data()));
    const ByteView after = covered.subspan(before.size() + bytes.size());
    result = joined_crc32c(result ^ crc32c(before), leading_crc32c(crc, crc32c(after), after.size()),
                           bytes.size());
  }
  return longest->shared ? result : result ^ crc ^ crc32c(covered);
}

std::vector<Slice> Splice::finish() && {
  const auto memory = std::make_shared<const RawBuffer>(std::move(owned_));
  const Slice owned(memory, *memory);
  std::vector<Slice> slices;
  for (size_t i = 0; i < pieces_.size();) {
    Piece run = pieces_[i++];
    while (i < pieces_.size() && pieces_[i].shared == run.shared && pieces_[i].start == run.start + run.size)
      run.size += pieces_[i++].size;
    slices.push_back((run.shared ? source_ : owned).sub(run.start, run.size));
  }
  return slices;
}

}  // namespace strom::format
