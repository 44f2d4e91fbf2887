// BlockRows: the rows of a ColumnBlock that an ArrowWriter accepts, checked once for all writers that share
// them out. One thread at a time.
#pragma once

#include <span>
#include <vector>

#include "format/column_block.h"

namespace strom::format::arrow {

class BlockRows {
 public:
  // A larger row is left to ArrowWriter::add(), which knows whether it fits the batch.
  static constexpr size_t kLargestRowBytes = size_t{256} << 20;

  // `block` outlives this, and does not change.
  explicit BlockRows(const ColumnBlock& block);

  const ColumnBlock& block() const { return block_; }
  // The number of rows before the first that ArrowWriter::add() would refuse, or that is too large.
  size_t count() const { return value_bytes_.size(); }
  // What one of those rows adds to ArrowWriter::value_bytes().
  size_t value_bytes(size_t row) const { return value_bytes_[row]; }

 private:
  // Adds the column's share to each size, and returns the number of leading rows whose value is valid.
  size_t check_column(size_t column);

  const ColumnBlock& block_;
  std::vector<size_t> value_bytes_;
};

}  // namespace strom::format::arrow
