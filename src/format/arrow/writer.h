// ArrowWriter: collects rows column by column and writes them as one Arrow record batch message, with the
// bytes that Fluss's Java classes would write (compressed bytes depend on the codec's version). For the C++
// client, the changelog and tests. Not shared between threads. Format: docs/formats/arrow.md. Upstream
// counterpart: row/arrow/ArrowWriter.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "format/arrow/codec.h"
#include "format/row/row_layout.h"
#include "format/row/value.h"
#include "model/data_type.h"

namespace strom::format::arrow {

class BlockRows;
struct Column;

struct WriterOptions {
  Compression compression = Compression::kNone;
  int zstd_level = kDefaultZstdLevel;  // -7 to 22
  size_t compress_from = 0;            // bytes of values: a smaller batch stays as it is
};

class ArrowWriter {
 public:
  // `row_type` is a ROW (model::Schema::row_type()).
  explicit ArrowWriter(model::DataType row_type, WriterOptions options = {});
  explicit ArrowWriter(std::shared_ptr<const model::DataType> row_type, WriterOptions options = {});
  ~ArrowWriter();
  ArrowWriter(ArrowWriter&&) noexcept;
  ArrowWriter& operator=(ArrowWriter&&) noexcept;

  // Adds a row, or nothing: kCorruptRecord names the field whose value is not of its type, is null although
  // the type is NOT NULL, or can't be held in an Arrow batch; kRecordTooLarge when the batch would exceed 1
  // GiB.
  Status add(const RowValue& row);

  // Adds a row that is encoded as `layout` says, whose fields are the first ones of the row type; the others
  // become null. Values don't pass through a Value, except nested ones. A null is taken as it stands, also
  // where the type is NOT NULL. Errors as add(), but then the writer can't be used any more.
  Status add_encoded(const RowLayout& layout, ByteView row);
  // The same for a row that was cut already: one field for each column. `bytes`: what the row has.
  Status add_fields(RowFormat format, std::span<const FieldBytes> fields, size_t bytes);

  // Adds the `chosen` rows, column by column, with the result of add(). They are below rows.count(), and the
  // block has this writer's row type. kRecordTooLarge as in add(), and then none is added.
  Status add_block_rows(const BlockRows& rows, std::span<const uint32_t> chosen);

  // Makes room for about so many rows, with so many bytes together, before the first.
  void reserve(size_t rows, size_t bytes);

  int32_t record_count() const;
  // Bytes of the values so far, before compression and padding: what a batch size limit compares with.
  size_t value_bytes() const { return value_bytes_; }

  // The message of all rows; the writer is empty then and can be used again. No bytes when there are no rows.
  Buffer finish();
  // Appends it.
  void finish(Buffer& to);

 private:
  Column& root();
  Status count(size_t bytes);

  std::shared_ptr<const model::DataType> row_type_;
  WriterOptions options_;
  std::unique_ptr<Column> root_;  // a ROW column without a node of its own; none without rows
  size_t value_bytes_ = 0;
  size_t fixed_bytes_ = 0;          // what each row takes whatever its values
  std::vector<FieldBytes> fields_;  // of the row that is being added
};

}  // namespace strom::format::arrow
