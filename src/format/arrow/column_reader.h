// ColumnReader: takes columns from a record batch message in the order of its nodes and buffers. For format/
// only. Any thread. Format: docs/formats/arrow.md. Upstream counterpart: record/FlussVectorLoader.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "format/arrow/message.h"
#include "format/arrow/reader.h"
#include "format/row/value.h"

namespace strom::format::arrow {

// kCorruptRecord with what is wrong with the batch.
Error corrupt_columns(std::string_view what);

class ColumnReader {
 public:
  ColumnReader(const Message& message, const ReadLimits& limits)
      : message_(message), bytes_left_(limits.decompressed_bytes), values_left_(limits.values) {}

  // The first `count` values of the next column, a null Value for each null.
  Result<std::vector<Value>> read(const model::DataType& type, size_t count);
  // Passes the next column without looking at it.
  void skip(const model::DataType& type);
  bool at_end() const {
    return node_ == message_.metadata.nodes.size() && buffer_ == message_.metadata.buffers.size();
  }

  // --- the parts of a column, in the order in which they come
  // Which values of a node are valid.
  struct Validity {
    bool all = false;
    Buffer storage;
    ByteView bits;

    bool operator[](size_t index) const { return all || (bits[index / 8] >> (index % 8) & 1) != 0; }
  };

  Result<Validity> next_node(size_t count);
  // A view into the message, or into `storage` when the buffer is compressed.
  Result<ByteView> next_buffer(Buffer& storage);
  // count + 1 positions, ascending from 0 or more.
  Result<std::vector<size_t>> next_offsets(size_t count);

 private:
  Result<std::vector<Value>> read_booleans(size_t count, const Validity& valid);
  Result<std::vector<Value>> read_fixed(const model::DataType& type, size_t count, const Validity& valid);
  Result<std::vector<Value>> read_variable(const model::DataType& type, size_t count, const Validity& valid);
  Result<std::vector<Value>> read_arrays(const model::DataType& type, size_t count, const Validity& valid);
  Result<std::vector<Value>> read_maps(const model::DataType& type, size_t count, const Validity& valid);
  Result<std::vector<Value>> read_structs(const model::DataType& type, size_t count, const Validity& valid);

  const Message& message_;
  size_t node_ = 0;
  size_t buffer_ = 0;
  size_t bytes_left_;
  size_t values_left_;
};

}  // namespace strom::format::arrow
