// RowValidator: checks that the fields of encoded rows fill them exactly, as RowLayout::split() does, at a
// fraction of its cost. It also requires the shortest encoding of each COMPACTED length. Immutable; any
// thread. Format: docs/formats/row-{compacted,indexed}.md.
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "format/row/row_layout.h"

namespace strom::format {

class RowValidator {
 public:
  static constexpr size_t kGroupRows = 32;
  // Rows in one buffer, in ascending order. Each has at least RowLayout::values_start() bytes.
  struct Group {
    size_t size = 0;  // 1 to kGroupRows
    std::array<const uint8_t*, kGroupRows> begins;
    std::array<const uint8_t*, kGroupRows> ends;
  };

  explicit RowValidator(const RowLayout& layout);

  // Returns whether all rows are valid COMPACTED rows. It may read past a row, up to `buffer_end`.
  bool are_compacted(const Group& group, const uint8_t* buffer_end) const;
  // Returns the entries in use of an INDEXED row's list of lengths, or nothing if the row is invalid. The row
  // has at least RowLayout::values_start() bytes.
  std::optional<ByteView> indexed_lengths(ByteView row) const;

 private:
  // A field, or half of a COMPACTED timestamp with nanoseconds.
  struct Step {
    size_t column;
    RowLayout::Shape shape;
  };
  bool is_compacted(ByteView row) const;
  bool is_compacted_by_column(const Group& group) const;

  std::vector<Step> steps_;
  size_t null_bytes_;
  size_t values_start_;
  size_t fixed_bytes_ = 0;  // of all fields with a fixed width
  size_t overrun_ = 0;      // how far past a corrupt row is_compacted_by_column() may read
};

}  // namespace strom::format
