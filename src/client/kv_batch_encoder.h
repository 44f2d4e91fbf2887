// KvBatchEncoder: rows and deletions into one KV batch of a primary-key table. Not shared between threads.
// Format: docs/formats/kv-batch.md. Upstream counterpart: client/write/KvWriteBatch.
#pragma once

#include <memory>
#include <vector>

#include "client/batch_encoder.h"
#include "format/key/key_encoder.h"
#include "format/kv_batch.h"
#include "format/row/row_codec.h"
#include "model/table_info.h"

namespace strom::client {

// How a table's rows are put; shared by the encoders of its batches.
struct KvRowFormat {
  model::SchemaId schema;
  format::RowFormat format = format::RowFormat::kCompacted;
  model::DataType row_type;
  format::KeyEncoder key;

  // `left_out`: positions of columns that are null in every row, whatever their type says, since only the
  // others are updated. kInvalidTable when the key can't be encoded.
  static Result<std::shared_ptr<const KvRowFormat>> make(const model::TableInfo& table,
                                                         const std::vector<size_t>& left_out);
};

class KvBatchEncoder final : public BatchEncoder {
 public:
  KvBatchEncoder(std::shared_ptr<const KvRowFormat> rows, BatchNumber number)
      : rows_(std::move(rows)), batch_({rows_->schema, number.writer, number.sequence}) {}

  Status add(const format::RowValue& row, format::ChangeType change) override;
  int32_t rows() const override { return count_; }
  size_t value_bytes() const override { return batch_.size(); }
  Buffer finish() override { return std::move(batch_).finish(); }
  Buffer finish_as(model::BatchSequence sequence) override;

 private:
  std::shared_ptr<const KvRowFormat> rows_;
  format::KvBatchBuilder batch_;
  int32_t count_ = 0;
};

}  // namespace strom::client
