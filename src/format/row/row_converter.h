// RowConverter: re-encodes COMPACTED or INDEXED rows of one schema in another schema of the same table.
// Columns are matched by ID: missing ones become null, narrow ones are widened, and the rest are copied
// without being decoded. Immutable; any thread. Format: docs/formats/row-{compacted,indexed}.md.
#pragma once

#include <span>
#include <vector>

#include "format/row/row_layout.h"
#include "model/schema_mapping.h"

namespace strom::format {

// `value` in the type `to`, which is its own type or a widening of it (model::is_widening). Null stays null.
Value widen_value(Value value, const model::DataType& to);

// The same for a field that is not null. The result points into `scratch` or into `field`.
Result<FieldBytes> widen_field(RowFormat format, const model::DataType& from, const model::DataType& to,
                               FieldBytes field, Buffer& scratch);

class RowConverter {
 public:
  // Working memory of one caller. Reuse it between rows, with any converter, to avoid allocations.
  struct Scratch {
    std::vector<FieldBytes> source;
    std::vector<FieldBytes> target;
    std::vector<Buffer> widened;
  };

  // `format` is not kAligned. `from`, `to` and the errors are those of model::map_columns().
  static Result<RowConverter> make(RowFormat format, const model::DataType& from, const model::DataType& to);

  // Rows have the same bytes in both schemas.
  bool is_identity() const { return identity_; }
  const std::vector<model::ColumnSource>& sources() const { return sources_; }
  const RowLayout& source_layout() const { return from_; }
  const RowLayout& target_layout() const { return to_; }

  // The fields of the converted row. They point into `row` and `scratch`. kCorruptRecord.
  Result<std::span<const FieldBytes>> fields(ByteView row, Scratch& scratch) const;
  // Appends the converted row to `out`, which must not hold `row`. kCorruptRecord.
  Status convert(ByteView row, Scratch& scratch, Buffer& out) const;

 private:
  struct Widening {
    size_t index = 0;  // in the target row
    model::DataType from;
    model::DataType to;
  };
  RowConverter(RowFormat format, const model::DataType& from, const model::DataType& to)
      : from_(format, from), to_(format, to) {}

  RowLayout from_;
  RowLayout to_;
  std::vector<model::ColumnSource> sources_;
  std::vector<Widening> widenings_;
  bool identity_ = false;
};

}  // namespace strom::format
