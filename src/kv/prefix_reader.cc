#include "kv/prefix_reader.h"

#include <algorithm>
#include <numeric>

namespace strom::kv {

namespace {

// The response of a prefix lookup is in memory as a whole.
constexpr size_t kMaxPrefixBytes = 256 << 20;

// Copies values into chunks that never move, so that each is copied once.
class ValueArena {
 public:
  Result<Slice> copy(ByteView value) {
    constexpr size_t kFirstChunk = 2 << 10;
    constexpr size_t kLargestChunk = 64 << 10;
    if (value.size() > kMaxPrefixBytes - total_) {
      return make_error(
          ErrorCode::kRecordTooLarge,
          "the prefix lookup result exceeds {} bytes; look up fewer prefixes, or scan the table",
          kMaxPrefixBytes);
    }
    if (value.size() > chunk_.size() - used_) {
      // A large value gets its own chunk, so that at most an eighth of a full-sized one is left unused.
      const size_t size = std::clamp(total_, kFirstChunk, kLargestChunk);
      chunk_ = Slice(SharedBuffer(value.size() > size / 8 ? value.size() : size));
      used_ = 0;
    }
    std::ranges::copy(value, chunk_.writable().data() + used_);
    total_ += value.size();
    return chunk_.sub(std::exchange(used_, used_ + value.size()), value.size());
  }

 private:
  Slice chunk_;
  size_t used_ = 0;
  size_t total_ = 0;
};

}  // namespace

Result<std::vector<std::vector<Slice>>> read_prefixes(StoreCursor& cursor, ValueReader& values,
                                                      std::span<const Slice> prefixes) {
  // In key order, neighbouring prefixes share index and data blocks.
  std::vector<size_t> order(prefixes.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::sort(order, {}, [&](size_t i) { return as_text(prefixes[i].view()); });
  std::vector<std::vector<Slice>> lists(prefixes.size());
  ValueArena arena;
  RowBatch batch;
  for (const size_t i : order) {
    cursor.seek(prefixes[i].view());
    for (bool more = true; more;) {
      more = STROM_TRY(cursor.next_batch({.prefix = prefixes[i].view()}, batch));
      if (lists[i].empty()) lists[i].reserve(batch.rows().size());
      for (const RowBatch::Row& row : batch.rows()) {
        const auto value = values.is_transparent() ? row.value : STROM_TRY(values.read(row.value));
        if (value) lists[i].push_back(STROM_TRY(arena.copy(*value)));
      }
    }
  }
  return lists;
}

}  // namespace strom::kv
