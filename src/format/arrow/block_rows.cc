// BlockRows, and how a Column takes the cells of a block.
#include "format/arrow/block_rows.h"

#include <algorithm>

#include "base/endian.h"
#include "format/arrow/column.h"
#include "format/arrow/layout.h"
#include "format/arrow/value_check.h"

namespace strom::format::arrow {

namespace {

bool is_text_column(model::TypeRoot root) {
  return root == model::TypeRoot::kString || root == model::TypeRoot::kChar;
}

// Whether every value is valid, and has the same bytes in a block and in Arrow.
bool is_plain_number_column(model::TypeRoot root) {
  using enum model::TypeRoot;
  return root == kTinyInt || root == kSmallInt || root == kInteger || root == kDate || root == kBigInt ||
         root == kFloat || root == kDouble;
}

template <class Bits>
void gather_numbers(ColumnBlock::ColumnView cells, std::span<const uint32_t> rows, RawBuffer& data) {
  uint8_t* const to = data.extend(rows.size() * sizeof(Bits));
  for (size_t i = 0; i < rows.size(); ++i) store_le(to + i * sizeof(Bits), cells.get<Bits>(rows[i]));
}

}  // namespace

BlockRows::BlockRows(const ColumnBlock& block) : block_(block), value_bytes_(block.rows()) {
  for (size_t column = 0; column < block.row_type().fields.size(); ++column)
    value_bytes_.resize(check_column(column));
  value_bytes_.erase(
      std::ranges::find_if(value_bytes_, [](size_t bytes) { return bytes > kLargestRowBytes; }),
      value_bytes_.end());
}

size_t BlockRows::check_column(size_t column) {
  const model::DataType& type = block_.row_type().fields[column].type;
  const ColumnBlock::ColumnView cells = block_.column(column);
  size_t rows = type.nullable ? count() : 0;
  while (rows < count() && !cells.is_null(rows)) ++rows;
  size_t* const sizes = value_bytes_.data();
  if (is_plain_number_column(type.root)) {
    const size_t width = value_width(type);
    for (size_t row = 0; row < rows; ++row) sizes[row] += width;
  } else if (is_text_column(type.root)) {
    for (size_t row = 0; row < rows; ++row)
      sizes[row] += cells.is_null(row) ? 1 : sizeof(int32_t) + cells.text(row).size();
  } else {
    for (size_t row = 0; row < rows; ++row) {
      const Result<size_t> size = check_value(type, block_.value(column, row));
      if (!size.ok()) return row;
      sizes[row] += *size;
    }
  }
  return rows;
}

void Column::append_cells(const ColumnBlock& block, size_t column, std::span<const uint32_t> rows) {
  if (!is_plain_number_column(root) && !is_text_column(root)) {
    for (const uint32_t row : rows) append(block.value(column, row));
    return;
  }
  const ColumnBlock::ColumnView cells = block.column(column);
  while (!rows.empty()) {
    const auto null = std::ranges::find_if(rows, [&](uint32_t row) { return cells.is_null(row); });
    append_plain_cells(cells, {rows.begin(), null});
    if (null == rows.end()) return;
    append_null();
    rows = {null + 1, rows.end()};
  }
}

void Column::append_plain_cells(ColumnBlock::ColumnView cells, std::span<const uint32_t> rows) {
  if (rows.empty()) return;
  if (is_text_column(root)) {
    for (const uint32_t row : rows) {
      data.append(cells.text(row));
      offsets.push_back(static_cast<int32_t>(data.size()));
    }
  } else if (const size_t width = value_width(*type); width == 8) {
    gather_numbers<uint64_t>(cells, rows, data);
  } else if (width == 4) {
    gather_numbers<uint32_t>(cells, rows, data);
  } else if (width == 2) {
    gather_numbers<uint16_t>(cells, rows, data);
  } else {
    gather_numbers<uint8_t>(cells, rows, data);
  }
  if (nulls == 0) {
    length += rows.size();
  } else {
    for (size_t i = 0; i < rows.size(); ++i) count_value();
  }
}

}  // namespace strom::format::arrow
