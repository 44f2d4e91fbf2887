// BatchEncoder: rows into one batch for a bucket, in the form in which the servers take them:
// log_batch_encoder.h for log tables, kv_batch_encoder.h for primary-key tables. Not shared between threads.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "format/arrow/block_rows.h"
#include "format/change_type.h"
#include "format/row/value.h"
#include "model/ids.h"

namespace strom::client {

class BatchEncoder {
 public:
  virtual ~BatchEncoder() = default;

  // `row` has a value for each column. `change`: kAppendOnly in log tables; in primary-key tables
  // kUpdateAfter, or kDelete, which looks at the key only. kCorruptRecord names the field that does not fit;
  // the row is not in the batch then.
  virtual Status add(const format::RowValue& row, format::ChangeType change) = 0;
  // Appends the `chosen` rows, which have the table's row type and leave the batch below 1 GiB. Only the
  // encoders of ARROW log tables take blocks.
  virtual void add_block_rows(const format::arrow::BlockRows& /*rows*/,
                              std::span<const uint32_t> /*chosen*/) {
    STROM_CHECK(false, "this encoder takes no blocks");
  }
  virtual int32_t rows() const = 0;
  // Of the values, before compression.
  virtual size_t value_bytes() const = 0;

  // The batch. Nothing may be added any more.
  virtual Buffer finish() = 0;
  // Finishes the batch with another sequence than the one that the encoder was made with.
  virtual Buffer finish_as(model::BatchSequence sequence) = 0;
};

// What the servers tell batches apart by.
struct BatchNumber {
  model::WriterId writer = model::kNoWriter;
  model::BatchSequence sequence = model::kNoSequence;
};

}  // namespace strom::client
