#include "format/row/row_validator.h"

#include <bit>
#include <utility>

#include "base/endian.h"
#include "format/row/field_values.h"

namespace strom::format {

namespace {

using FieldKind = RowLayout::Kind;
using RowCursors = std::array<const uint8_t*, RowValidator::kGroupRows>;

constexpr size_t kLongestVarint = 10;
constexpr size_t kLongestShortField = 128;  // with a length of one byte

// The size of the COMPACTED varint or sized field at `at`, or 0 if it is invalid or crosses `end`.
[[gnu::noinline]] size_t checked_field_size(FieldKind kind, const uint8_t* at, const uint8_t* end) {
  if (at >= end) return 0;
  const size_t size = internal::varint_size(at, end, kind == FieldKind::kVarint64 ? 64 : 32);
  if (kind != FieldKind::kLengthBefore || size == 0) return size;
  if (size > 1 && at[size - 1] == 0) return 0;  // The length has a shorter encoding.
  const uint64_t length = internal::varint_at(at);
  return length <= static_cast<size_t>(end - at) ? size + length : 0;
}

// Sets `rest` to the bytes of a short field after its first, without regard to the end of the row. Returns
// false for other fields.
template <FieldKind kKind>
bool is_short_field(const uint8_t* at, size_t& rest) {
  if constexpr (kKind == FieldKind::kLengthBefore) {
    rest = *at;
    return rest < 0x80;
  } else {
    // A varint that ends within a word of its type's size always fits the type.
    constexpr bool kLong = kKind == FieldKind::kVarint64;
    const uint64_t word = kLong ? load_le<uint64_t>(at) : load_le<uint32_t>(at);
    // Adding one carries up to the high bit of the first byte that lacks it, and overflows if there is none.
    const uint64_t carried = (word | (kLong ? 0x7f7f'7f7f'7f7f'7f7f : 0xffff'ffff'7f7f'7f7f)) + 1;
    if (carried == 0) return false;
    rest = static_cast<size_t>(__builtin_ctzll(carried)) / 8;
    return true;
  }
}

// The positions in the rows of a full group. They only grow, so a row that is overrun fails the final check.
struct ColumnWalk {
  const RowCursors& ends;
  RowCursors at;                                         // Each position is at[i] + skipped.
  std::array<uint64_t, RowValidator::kGroupRows> nulls;  // of the current 64 columns
  size_t skipped = 0;

  template <FieldKind kKind, bool kHasNulls>
  bool pass(uint64_t null_bit) {
    // Without nulls, the first byte of every field is skipped for all rows at once.
    const size_t skip = std::exchange(skipped, skipped + !kHasNulls);
#pragma clang loop unroll(full)
    for (size_t i = 0; i < at.size(); ++i) {
      if (kHasNulls && (nulls[i] & null_bit) != 0) continue;
      size_t rest = 0;
      if (!is_short_field<kKind>(at[i] + skip, rest)) [[unlikely]] {
        const size_t size = checked_field_size(kKind, at[i] + skip, ends[i]);
        if (size == 0) return false;
        rest = size - 1;
      }
      at[i] += rest + kHasNulls;
    }
    return true;
  }

  // `null_bit` is 0 if the column has no nulls in this group.
  template <FieldKind kKind>
  bool pass_variable(uint64_t null_bit) {
    return null_bit != 0 ? pass<kKind, true>(null_bit) : pass<kKind, false>(0);
  }
  bool pass_column(RowLayout::Shape shape, uint64_t null_bit) {
    if (shape.kind == FieldKind::kVarint32) return pass_variable<FieldKind::kVarint32>(null_bit);
    if (shape.kind == FieldKind::kVarint64) return pass_variable<FieldKind::kVarint64>(null_bit);
    if (shape.kind == FieldKind::kLengthBefore) return pass_variable<FieldKind::kLengthBefore>(null_bit);
    if (null_bit == 0) {
      skipped += shape.width;
    } else {
      for (size_t i = 0; i < at.size(); ++i) at[i] += (nulls[i] & null_bit) != 0 ? 0 : shape.width;
    }
    return true;
  }
};

}  // namespace

RowValidator::RowValidator(const RowLayout& layout)
    : null_bytes_((layout.arity() + 7) / 8), values_start_(layout.values_start()) {
  for (size_t column = 0; column < layout.arity(); ++column) {
    const RowLayout::Shape shape = layout.shape(column);
    if (shape.kind == FieldKind::kTimestamp) {
      steps_.push_back({column, {FieldKind::kVarint64, 0}});
      steps_.push_back({column, {FieldKind::kVarint32, 0}});
    } else {
      steps_.push_back({column, shape});
    }
    fixed_bytes_ += shape.width;
  }
  overrun_ = fixed_bytes_ + sizeof(uint64_t);
  for (const Step& step : steps_)
    overrun_ += step.shape.kind == FieldKind::kLengthBefore ? kLongestShortField : kLongestVarint;
}

bool RowValidator::is_compacted(ByteView row) const {
  const uint8_t* at = row.data() + values_start_;
  const uint8_t* const end = row.data() + row.size();
  for (const auto& [column, shape] : steps_) {
    if (RowLayout::is_null(row, column)) continue;
    const size_t size =
        shape.kind == FieldKind::kFixed ? shape.width : checked_field_size(shape.kind, at, end);
    if (size == 0 || size > static_cast<size_t>(end - at)) return false;
    at += size;
  }
  return at == end;
}

// Going column by column decides a field's kind once per group, and the rows' loads do not wait for each
// other.
bool RowValidator::is_compacted_by_column(const Group& group) const {
  ColumnWalk walk{.ends = group.ends, .at = group.begins, .nulls = {}, .skipped = values_start_};
  uint64_t any_null = 0;
  size_t loaded_word = SIZE_MAX;
  for (const auto& [column, shape] : steps_) {
    if (column / 64 != loaded_word) {
      loaded_word = column / 64;
      any_null = 0;
#pragma clang loop unroll(full)
      for (size_t i = 0; i < kGroupRows; ++i) {
        walk.nulls[i] = load_le<uint64_t>(group.begins[i] + loaded_word * sizeof(uint64_t));
        any_null |= walk.nulls[i];
      }
    }
    if (!walk.pass_column(shape, any_null & uint64_t{1} << column % 64)) return false;
  }
  ptrdiff_t differences = 0;
  for (size_t i = 0; i < kGroupRows; ++i) differences |= walk.at[i] + walk.skipped - group.ends[i];
  return differences == 0;
}

bool RowValidator::are_compacted(const Group& group, const uint8_t* buffer_end) const {
  if (group.size == kGroupRows && static_cast<size_t>(buffer_end - group.ends.back()) >= overrun_)
    return is_compacted_by_column(group);
  for (size_t i = 0; i < group.size; ++i) {
    if (!is_compacted({group.begins[i], group.ends[i]})) return false;
  }
  return true;
}

std::optional<ByteView> RowValidator::indexed_lengths(ByteView row) const {
  size_t size = values_start_ + fixed_bytes_;
  size_t list_bytes = values_start_ - null_bytes_;
  for (size_t byte = 0; byte < null_bytes_; ++byte) {
    for (unsigned nulls = row[byte]; nulls != 0; nulls &= nulls - 1) {
      const size_t column = byte * 8 + static_cast<size_t>(std::countr_zero(nulls));
      if (column >= steps_.size()) break;
      const RowLayout::Shape shape = steps_[column].shape;
      size -= shape.width;
      if (shape.kind == FieldKind::kLengthInHeader) list_bytes -= sizeof(uint32_t);
    }
  }
  const ByteView lengths = row.subspan(null_bytes_, list_bytes);
  for (size_t at = 0; at < list_bytes; at += sizeof(uint32_t)) size += load_le<uint32_t>(&lengths[at]);
  return size == row.size() ? std::optional(lengths) : std::nullopt;
}

}  // namespace strom::format
