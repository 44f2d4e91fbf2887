// RowLayout: cuts encoded rows into the bytes of their fields, and joins such bytes to rows, without looking
// at a value. So mergers and the changelog move columns from row to row. COMPACTED and INDEXED rows of one
// row type. Immutable; any thread. Format: docs/formats/row-{compacted,indexed}.md.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "format/row/row_codec.h"

namespace strom::format {

// One field of a row in borrowed memory. A value of variable size is without its length; all others stand as
// in the row, whose format says how: field_values.h.
struct FieldBytes {
  const uint8_t* data = nullptr;  // no pointer: null
  size_t size = 0;

  bool is_null() const { return data == nullptr; }
  ByteView view() const { return {data, size}; }
  // Of a value that is not null, though it may be empty.
  static FieldBytes of(ByteView bytes);
};

class RowLayout {
 public:
  enum class Kind : uint8_t { kFixed, kVarint32, kVarint64, kTimestamp, kLengthBefore, kLengthInHeader };
  struct Shape {
    Kind kind;
    uint32_t width;  // of kFixed
  };

  // `format` is not kAligned.
  RowLayout(RowFormat format, const model::DataType& row_type);

  RowFormat format() const { return format_; }
  size_t arity() const { return shapes_.size(); }
  Shape shape(size_t index) const { return shapes_[index]; }
  // The size of the null bits and, in an INDEXED row, the lengths.
  size_t values_start() const { return values_start_; }

  // Fills `fields`, of which there are arity() or more; those that the row does not have become null, which
  // is what a column is that was added after the row was written. kCorruptRecord when the row ends early, a
  // number does not fit its type or bytes are left over. The contents of variable fields are not checked.
  Status split(ByteView row, std::span<FieldBytes> fields) const;
  // One field, of which there is one at `index`. Only the row up to it is read.
  Result<FieldBytes> field(ByteView row, size_t index) const;

  // The row of these fields, arity() of them: how many bytes it takes, and those bytes.
  size_t joined_size(std::span<const FieldBytes> fields) const;
  void join(std::span<const FieldBytes> fields, MutableBytes to) const;

  // Whether the field at `index` of a row that split() accepts is null.
  static bool is_null(ByteView row, size_t index) { return (row[index / 8] >> index % 8 & 1) != 0; }

 private:
  struct Cursor;
  static Shape shape_of(RowFormat format, const model::DataType& type);
  bool cut(Cursor& cursor, size_t index, FieldBytes& field) const;
  Result<Cursor> begin(ByteView row) const;
  Error broken_at(size_t index) const;

  RowFormat format_;
  std::vector<Shape> shapes_;
  size_t values_start_ = 0;  // behind the null bits and, INDEXED, the lengths
};

}  // namespace strom::format
