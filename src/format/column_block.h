// ColumnBlock: a limited number of rows, stored column by column. Scalars and strings need no Value and no
// allocation of their own, and read back exactly as they were set. One thread at a time.
//     ColumnBlock block(row_type, 4096);
//     block.set(0, int64_t{7});
//     block.set_text(1, "roof");      // columns that are not set are null
//     block.end_row();
#pragma once

#include <array>
#include <cstring>
#include <memory>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/raw_buffer.h"
#include "format/row/value.h"
#include "model/data_type.h"

namespace strom::format {

class ColumnBlock {
 public:
  // `row_type` is a ROW (model::Schema::row_type()). `capacity` is in rows, and at least 1.
  ColumnBlock(std::shared_ptr<const model::DataType> row_type, size_t capacity);

  const model::DataType& row_type() const { return *row_type_; }
  size_t rows() const { return rows_; }
  bool full() const { return rows_ == capacity_; }

  // These set a column of the next row. The block must not be full, and the C++ type must be the one that
  // value.h names for the column; a Decimal has the column's scale. Nothing else about a value is checked.
  template <class T>
  void set(size_t column, T value) {
    const size_t at = next_cell(column, kind_of<T>());
    if constexpr (std::is_same_v<T, Decimal>) {
      STROM_CHECK(value.scale == row_type_->fields[column].type.scale, "a decimal of another scale");
      store(at, value.unscaled);
    } else {
      store(at, value);
    }
  }
  void set_text(size_t column, std::string_view text) {
    store(next_cell(column, Kind::kText), TextRange{text_.size(), text.size()});
    text_.append(as_bytes(text));
  }
  // Any type; a null leaves the column as it is.
  void set_value(size_t column, Value value);
  // Adds the row that was set.
  void end_row() {
    STROM_CHECK(!full(), "the block is full");
    ++rows_;
    ended_text_ = text_.size();
    ended_boxed_ = boxed_.size();
  }
  // Takes back what was set since the last row.
  void discard_row();
  void add_row(RowValue row);

  // The cells of one column, valid until the block changes. Row rows() is the one that is being set.
  class ColumnView {
   public:
    bool is_null(size_t row) const { return present_[row] == 0; }
    // The following require a value that is not null and of that type. Its bytes start in little-endian
    // order.
    const uint8_t* bytes(size_t row) const { return cells_ + row * kCellBytes; }
    template <class T>
    T get(size_t row) const {
      T value;
      std::memcpy(&value, bytes(row), sizeof(T));
      return value;
    }
    ByteView text(size_t row) const {
      const auto range = get<TextRange>(row);
      return {text_ + range.start, range.size};
    }

   private:
    friend ColumnBlock;
    const uint8_t* present_;
    const uint8_t* cells_;
    const uint8_t* text_;
  };
  ColumnView column(size_t column) const {
    ColumnView view;
    view.present_ = present_.data() + column * capacity_;
    view.cells_ = cells_.get() + column * capacity_ * kCellBytes;
    view.text_ = text_.data();
    return view;
  }
  Value value(size_t column, size_t row) const;
  RowValue row(size_t row) const;

 private:
  // Binary and nested values are boxed: they stay Values.
  enum class Kind : uint8_t {
    kBool,
    kInt8,
    kInt16,
    kInt32,
    kInt64,
    kFloat,
    kDouble,
    kDecimal,
    kTimestamp,
    kText,
    kBoxed
  };
  struct TextRange {
    size_t start;
    size_t size;
  };
  static constexpr size_t kCellBytes = 16;

  static Kind kind_of(model::TypeRoot root);
  template <class T>
  static constexpr Kind kind_of() {
    if (std::is_same_v<T, bool>) return Kind::kBool;
    if (std::is_same_v<T, int8_t>) return Kind::kInt8;
    if (std::is_same_v<T, int16_t>) return Kind::kInt16;
    if (std::is_same_v<T, int32_t>) return Kind::kInt32;
    if (std::is_same_v<T, int64_t>) return Kind::kInt64;
    if (std::is_same_v<T, float>) return Kind::kFloat;
    if (std::is_same_v<T, double>) return Kind::kDouble;
    if (std::is_same_v<T, Decimal>) return Kind::kDecimal;
    return std::is_same_v<T, Timestamp> ? Kind::kTimestamp : Kind::kBoxed;
  }
  size_t next_cell(size_t column, Kind kind) const {
    STROM_CHECK(!full() && kinds_[column] == kind, "the block is full, or a column has another type");
    return column * capacity_ + rows_;
  }
  template <class T>
  void store(size_t cell, const T& value) {
    static_assert(sizeof(T) <= kCellBytes && std::is_trivially_copyable_v<T>);
    uint8_t* const present = present_.data();
    std::memcpy(cells_.get() + cell * kCellBytes, &value, sizeof(T));
    present[cell] = 1;
  }

  std::shared_ptr<const model::DataType> row_type_;
  size_t capacity_;
  size_t rows_ = 0;
  std::vector<Kind> kinds_;
  Buffer present_;  // a flag for each cell, column after column
  std::unique_ptr<uint8_t[]> cells_;
  RawBuffer text_;
  std::vector<Value> boxed_;
  size_t ended_text_ = 0;  // the sizes after the last row
  size_t ended_boxed_ = 0;
};

}  // namespace strom::format
