// MessageConverter: rewrites record batch messages of one schema in another. Buffers of the columns that stay
// are taken as they are stored, compressed or not; only widened columns are decoded. Immutable; any thread.
// Format: docs/formats/conversion.md.
#pragma once

#include <array>
#include <vector>

#include "format/arrow/message_projection.h"
#include "format/splice.h"
#include "model/schema_mapping.h"

namespace strom::format::arrow {

class MessageConverter {
 public:
  // `sources` is model::map_columns(from, to).
  MessageConverter(const model::DataType& from, const model::DataType& to,
                   const std::vector<model::ColumnSource>& sources);

  // Messages have the same bytes in both schemas.
  bool is_identity() const { return identity_; }
  bool decodes() const { return decodes_; }

  // `message` is part of the source of `out`, and should have `rows` rows. kCorruptRecord if it is not a
  // message of the source schema; kRecordTooLarge if the new buffers exceed kMaxLogBatchBytes uncompressed.
  Status convert(ByteView message, size_t rows, Splice& out) const;

 private:
  struct NodeStep {
    enum class Kind : uint8_t { kCopy, kAllNull, kEmpty };
    Kind kind = Kind::kCopy;
    size_t source = 0;
  };
  struct BufferStep {
    enum class Kind : uint8_t { kCopy, kZeros, kWidenIntegers, kWidenFloats, kFixedOffsets };
    Kind kind = Kind::kCopy;
    size_t source = 0;
    size_t source_width = 0;  // bytes per value
    // The new buffer has this many bits per row, and `extra` more bytes.
    size_t bits = 0;
    size_t extra = 0;
  };
  class BodyWriter;

  void plan_stored(const model::DataType& from, const model::DataType& to, Layout start);
  void plan_nulls(const model::DataType& type, bool has_rows);

  std::vector<NodeStep> nodes_;
  std::vector<BufferStep> buffers_;
  Layout source_;
  std::array<MessageProjection::Form, 3> forms_;  // for each compression
  bool identity_ = false;
  bool decodes_ = false;
};

}  // namespace strom::format::arrow
