// RowPatcher: converts the records of an INDEXED or COMPACTED batch to a schema that only appends columns. It
// checks each row's lengths, copies its values in one piece and sets the new null bits. The bytes are those
// that RowConverter gives. Immutable; any thread. Format: docs/formats/conversion.md.
//
//   stored    length  | attributes | null bits       | INDEXED lengths         | values
//   patched   length' | attributes | null bits 1 1 1 | INDEXED lengths 0 0 0 0 | values
#pragma once

#include <optional>
#include <vector>

#include "format/row/row_converter.h"
#include "format/row/row_validator.h"
#include "format/splice.h"

namespace strom::format {

class RowPatcher {
 public:
  // Returns nothing unless all that `converter` does is to append columns.
  static std::optional<RowPatcher> make(const RowConverter& converter);

  // Appends the `count` records to `out`. Returns false, with `out` unchanged, if a record is corrupt or not
  // in its canonical encoding, or if the result would exceed kMaxLogBatchBytes. RowConverter decides then.
  bool patch(ByteView records, int32_t count, Splice& out) const;

 private:
  RowPatcher(const RowLayout& from, const RowLayout& to);
  template <bool kMovesValues>
  bool patch_records(ByteView records, size_t count, uint8_t* to) const;
  bool write_head(ByteView row, uint8_t* to) const;

  RowValidator validator_;
  bool indexed_;
  size_t null_bytes_;    // in a stored row
  size_t values_start_;  // in a stored row
  size_t growth_;        // in bytes per row
  uint8_t kept_bits_;    // the stored columns in the last stored byte of null bits
  Buffer head_;          // what precedes the values of a patched row, with only the new null bits set
  size_t new_null_bytes_;
};

}  // namespace strom::format
