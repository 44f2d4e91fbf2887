// Converts log batches to another schema of their table, by column ID. Offsets, commit timestamps, writer
// fields and change types stay; statistics are dropped. Pure; a BatchConverter is immutable and can be shared
// between threads. Format: docs/formats/conversion.md. No upstream counterpart.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "format/arrow/message_converter.h"
#include "format/log_batch.h"
#include "format/row/row_converter.h"
#include "format/row/row_patcher.h"

namespace strom::format {

class BatchConverter {
 public:
  // With `positions`, the result has only those columns of `to`, and the input is a batch that was projected
  // to source_positions(). kInvalidColumnProjection if a position is out of range, or if a wanted column is
  // wider in `from`.
  static Result<BatchConverter> make(model::LogFormat format, const model::Schema& from,
                                     const model::Schema& to, std::span<const int32_t> positions = {});

  // Ascending positions in `from`; empty without a projection.
  const std::vector<int32_t>& source_positions() const { return source_positions_; }
  // Whether it reads values, which takes time in proportion to the rows.
  bool decodes() const { return rows_ || (message_ && message_->decodes()); }

  // Appends the records of a batch that is part of the source of `out`. kCorruptRecord, kRecordTooLarge.
  Status convert_records(const LogBatchView& batch, Splice& out) const;

 private:
  // Neither is set if the records have the same bytes in both schemas.
  std::optional<arrow::MessageConverter> message_;
  std::optional<RowConverter> rows_;
  std::optional<RowPatcher> patcher_;  // a shortcut for rows_, if columns were only appended
  std::vector<int32_t> source_positions_;
};

struct Conversion {
  model::SchemaId target;
  // Batches of other schemas stay as they are.
  std::map<model::SchemaId, std::shared_ptr<const BatchConverter>> converters = {};
  bool projected = false;  // the batches have no valid CRC, and get none
  // The limits of the result, as in a log read.
  size_t max_bytes = SIZE_MAX;
  bool at_least_one_batch = true;
  size_t largest_batch = SIZE_MAX;
};

struct ConvertedBatches {
  std::vector<Slice> parts;
  std::optional<model::Offset> stopped_at = std::nullopt;  // the first batch that is not in the result
  size_t too_large = 0;                                    // its size, if it is the first and above the limit
};

// The distinct schemas other than `target` in a run of whole, valid batches.
std::vector<model::SchemaId> other_schemas(ByteView batches, model::SchemaId target);

// An unprojected batch that cannot be decoded is passed on as stored, for the reader to report or skip. Other
// failures end the result before that batch, and are returned if it is the first.
Result<ConvertedBatches> convert_batches(const Slice& batches, const Conversion& conversion);

}  // namespace strom::format
