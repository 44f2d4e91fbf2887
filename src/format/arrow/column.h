// Column: the values of one column of a record batch that is being written, with those of the columns nested
// in it, in the buffers that Arrow wants. For arrow/ only. Format: docs/formats/arrow.md. Upstream
// counterparts: Arrow's vectors, row/arrow/writers/*.
#pragma once

#include <cstddef>
#include <vector>

#include "base/raw_buffer.h"
#include "base/result.h"
#include "format/arrow/message.h"
#include "format/arrow/writer.h"
#include "format/column_block.h"
#include "format/row/row_layout.h"
#include "format/row/value.h"
#include "model/data_type.h"

namespace strom::format::arrow {

struct Column {
  const model::DataType* type;  // of the writer's row type; null for the entries of a map
  model::TypeRoot root;
  size_t length = 0;
  size_t nulls = 0;
  RawBuffer validity;            // empty while there are no nulls
  std::vector<int32_t> offsets;  // length + 1 of them
  RawBuffer data;
  std::vector<Column> children;

  explicit Column(const model::DataType& of);
  // The entries of a map.
  Column(const model::DataType& key, const model::DataType& value);

  // Room for so many values; `bytes`: of all together, where their sizes differ.
  void reserve(size_t values, size_t bytes);
  void append_null();
  void append(const Value& value);  // passed check_value
  void append_row(const RowValue& row);
  // A field of a row of this format, also null where the type is NOT NULL. After an error the column is
  // broken.
  Status append_encoded(RowFormat format, FieldBytes field);

  // These rows of a block's column, which BlockRows has checked.
  void append_cells(const ColumnBlock& block, size_t column, std::span<const uint32_t> rows);

  // Adds the nodes and buffers of this column and its children, and the bytes to `body`.
  void write(const WriterOptions& options, RecordBatchMetadata& metadata, RawBuffer& body) const;

 private:
  void count_value();
  // Numbers or strings, none of them null.
  void append_plain_cells(ColumnBlock::ColumnView cells, std::span<const uint32_t> rows);
  void append_elements(const std::vector<Value>& elements);
  void append_entries(const MapValue& map);
  void append_data(ByteView bytes);
  template <class T>
  void append_number(T value);
  Status append_converted(RowFormat format, FieldBytes field);
  void write_buffer(const WriterOptions& options, ByteView raw, RecordBatchMetadata& metadata,
                    RawBuffer& body) const;
};

}  // namespace strom::format::arrow
