#include "format/row/row_patcher.h"

#include <algorithm>
#include <cstring>

#include "base/endian.h"
#include "format/batch_limits.h"
#include "format/change_type.h"

namespace strom::format {

namespace {

// A record starts with the number of bytes after that number, and the attribute byte.
constexpr size_t kRecordLengthBytes = sizeof(uint32_t);
constexpr size_t kRecordHeadBytes = kRecordLengthBytes + 1;
// The bytes are still in the L1 cache when they are patched and checked.
constexpr size_t kCopiedAhead = 4000;

}  // namespace

std::optional<RowPatcher> RowPatcher::make(const RowConverter& converter) {
  const RowLayout& from = converter.source_layout();
  const RowLayout& to = converter.target_layout();
  if (from.arity() == 0 || to.arity() <= from.arity()) return std::nullopt;
  for (size_t i = 0; i < to.arity(); ++i) {
    const model::ColumnSource expected{.index = i < from.arity() ? std::optional(i) : std::nullopt};
    if (converter.sources()[i] != expected) return std::nullopt;
  }
  return RowPatcher(from, to);
}

RowPatcher::RowPatcher(const RowLayout& from, const RowLayout& to)
    : validator_(from),
      indexed_(from.format() == RowFormat::kIndexed),
      null_bytes_((from.arity() + 7) / 8),
      values_start_(from.values_start()),
      growth_(to.values_start() - from.values_start()),
      kept_bits_(static_cast<uint8_t>(0xff >> (null_bytes_ * 8 - from.arity()))),
      head_(to.values_start()),
      new_null_bytes_((to.arity() + 7) / 8) {
  for (size_t i = from.arity(); i < to.arity(); ++i) head_[i / 8] |= static_cast<uint8_t>(1 << i % 8);
}

// Writes what precedes the values, except for the new bits in the last stored byte. Unused INDEXED lengths
// become zero, whatever the writer left in them. Returns false if an INDEXED row is corrupt.
bool RowPatcher::write_head(ByteView row, uint8_t* to) const {
  if (!indexed_) {
    std::memcpy(to, row.data(), null_bytes_);
    std::memcpy(to + null_bytes_, head_.data() + null_bytes_, growth_);
    return true;
  }
  const std::optional<ByteView> lengths = validator_.indexed_lengths(row);
  if (!lengths) return false;
  std::memcpy(to, head_.data(), head_.size());
  std::memcpy(to, row.data(), null_bytes_);
  std::memcpy(to + new_null_bytes_, lengths->data(), lengths->size());
  return true;
}

// `to` has room for the records and the growth of `count` rows.
template <bool kMovesValues>
bool RowPatcher::patch_records(ByteView records, size_t count, uint8_t* to) const {
  // The copies below could alias the members, which the compiler would then load again for each row.
  const size_t least_size = kRecordHeadBytes + values_start_;
  const size_t patched_byte = kRecordHeadBytes + null_bytes_ - 1;
  const uint8_t kept_bits = kept_bits_;
  const uint8_t new_bits = head_[null_bytes_ - 1];
  const uint8_t* at = records.data();
  const uint8_t* const end = at + records.size();
  const uint8_t* copied = at;  // Rows that keep their size are copied many at a time, up to here.
  RowValidator::Group group;
  for (; count > 0; count -= group.size) {
    group.size = std::min(count, RowValidator::kGroupRows);
    for (size_t i = 0; i < group.size; ++i) {
      const auto left = static_cast<size_t>(end - at);
      if (left < least_size) return false;
      const size_t size = kRecordLengthBytes + load_le<uint32_t>(at);
      if (size < least_size || size > left || !change_type_of(at[kRecordLengthBytes])) return false;
      group.begins[i] = at + kRecordHeadBytes;
      group.ends[i] = at + size;
      if constexpr (kMovesValues) {
        store_le(to, static_cast<uint32_t>(size + growth_ - kRecordLengthBytes));
        to[kRecordLengthBytes] = at[kRecordLengthBytes];
        if (!write_head({group.begins[i], group.ends[i]}, to + kRecordHeadBytes)) return false;
        std::memcpy(to + least_size + growth_, at + least_size, size - least_size);
      } else if (at + size > copied) [[unlikely]] {
        const size_t ahead = std::min(std::max(size, kCopiedAhead), left);
        std::memcpy(to, at, ahead);
        copied = at + ahead;
      }
      to[patched_byte] = static_cast<uint8_t>((at[patched_byte] & kept_bits) | new_bits);
      at += size;
      to += kMovesValues ? size + growth_ : size;
    }
    if (!indexed_ && !validator_.are_compacted(group, end)) return false;
  }
  return at == end;
}

bool RowPatcher::patch(ByteView records, int32_t count, Splice& out) const {
  // The count is checked first, because it decides how much memory is allocated.
  const auto rows = static_cast<size_t>(count);
  if (count <= 0 || rows > records.size() / (kRecordHeadBytes + values_start_)) return false;
  const size_t size = records.size() + rows * growth_;
  if (size > kMaxLogBatchBytes) return false;
  const Splice::Mark start = out.mark();
  uint8_t* const to = out.extend(size);
  const bool patched = indexed_ || growth_ > 0 ? patch_records<true>(records, rows, to)
                                               : patch_records<false>(records, rows, to);
  if (!patched) out.truncate(start);
  return patched;
}

}  // namespace strom::format
