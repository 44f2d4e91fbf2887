#include "kv/row_ring.h"

#include <bit>
#include <new>
#include <utility>

#include <sys/mman.h>

#include "base/check.h"

// The header belongs to the sanitizer runtime, which a product build does not install.
#if __has_feature(address_sanitizer)
#include <sanitizer/asan_interface.h>
#else
#define ASAN_POISON_MEMORY_REGION(address, size) ((void)(address), (void)(size))
#define ASAN_UNPOISON_MEMORY_REGION(address, size) ((void)(address), (void)(size))
#endif

namespace strom::kv {
namespace {

constexpr size_t kPieceBytes = 2 << 20;  // a large page of x86-64, and of ARM with small pages of 4 KiB
constexpr int64_t kPieceUnits = kPieceBytes / RowRing::kUnit;

// So many pieces, one behind the other; each can be given back alone. `large_pages`: if the system has some.
uint8_t* map_pieces(size_t count, bool large_pages) {
  const size_t size = count * kPieceBytes;
  void* mapped =
      ::mmap(nullptr, size + kPieceBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (mapped == MAP_FAILED) throw std::bad_alloc();
  auto* memory = static_cast<uint8_t*>(mapped);
  const size_t before = -reinterpret_cast<uintptr_t>(memory) % kPieceBytes;
  if (before > 0) ::munmap(memory, before);
  memory += before;
  ::munmap(memory + size, kPieceBytes - before);
  ::madvise(memory, size, large_pages ? MADV_HUGEPAGE : MADV_NOHUGEPAGE);
  ASAN_POISON_MEMORY_REGION(memory, size);
  return memory;
}

void unmap_piece(uint8_t* piece) {
  if (piece == nullptr) return;
  ASAN_UNPOISON_MEMORY_REGION(piece, kPieceBytes);
  ::munmap(piece, kPieceBytes);
}

}  // namespace

RowRing::~RowRing() {
  for (uint8_t* piece : pieces_) unmap_piece(piece);
  unmap_piece(spare_);
}

uint8_t* RowRing::at(uint32_t place) const {
  return pieces_[place / kPieceUnits & (pieces_.size() - 1)] + place % kPieceUnits * kUnit;
}

void RowRing::make_table(int64_t pieces) {
  const std::vector<uint8_t*> old = std::exchange(pieces_, {});
  pieces_.resize(std::bit_ceil(static_cast<size_t>(pieces)));
  for (int64_t i = first_piece_; i < end_piece_; ++i)
    piece(i) = old[static_cast<size_t>(i) & (old.size() - 1)];
}

// The first has small pages, so that a few rows don't take a large one.
void RowRing::add_pieces(int64_t count) {
  const int64_t needed = end_piece_ + count - first_piece_;
  if (needed > static_cast<int64_t>(pieces_.size())) make_table(needed);
  uint8_t* memory = count == 1 && spare_ != nullptr ? std::exchange(spare_, nullptr)
                                                    : map_pieces(static_cast<size_t>(count), end_piece_ > 0);
  for (; count > 0; --count, memory += kPieceBytes) piece(end_piece_++) = memory;
}

RowRing::Place RowRing::push(size_t bytes) {
  const auto units = static_cast<int64_t>((bytes + kUnit - 1) / kUnit);
  if (end_ + units > end_piece_ * kPieceUnits) {
    end_ = end_piece_ * kPieceUnits;
    add_pieces((units + kPieceUnits - 1) / kPieceUnits);
  }
  const Place place = std::exchange(end_, end_ + units);
  ASAN_UNPOISON_MEMORY_REGION(at(static_cast<uint32_t>(place)), static_cast<size_t>(units) * kUnit);
  return place;
}

void RowRing::pop_before(Place place) {
  STROM_CHECK(begin_ <= place && place <= end_);
  for (; (first_piece_ + 1) * kPieceUnits <= place; ++first_piece_) {
    unmap_piece(std::exchange(spare_, std::exchange(piece(first_piece_), nullptr)));
    ASAN_POISON_MEMORY_REGION(spare_, kPieceBytes);
    begin_ = (first_piece_ + 1) * kPieceUnits;
  }
  if (begin_ == place) return;
  ASAN_POISON_MEMORY_REGION(at(static_cast<uint32_t>(begin_)), static_cast<size_t>(place - begin_) * kUnit);
  begin_ = place;
}

}  // namespace strom::kv
