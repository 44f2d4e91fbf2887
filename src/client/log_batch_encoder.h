// LogBatchEncoder: rows into one log batch of a table, in the table's format, with its compression and with
// statistics of the columns that the table's option chooses. Not shared between threads. Format:
// docs/formats/log-batch.md. Upstream counterpart: client/write/{Arrow,Indexed,Compacted}LogWriteBatch.
#pragma once

#include <optional>

#include "client/batch_encoder.h"
#include "format/arrow/writer.h"
#include "format/log_batch_builder.h"
#include "format/row/row_codec.h"
#include "format/statistics_collector.h"
#include "model/table_info.h"

namespace strom::client {

class LogBatchEncoder final : public BatchEncoder {
 public:
  explicit LogBatchEncoder(const model::TableInfo& table, BatchNumber number = {});

  Status add(const format::RowValue& row);
  Status add(const format::RowValue& row, format::ChangeType) override { return add(row); }
  void add_block_rows(const format::arrow::BlockRows& rows, std::span<const uint32_t> chosen) override;
  int32_t rows() const override { return rows_; }
  size_t value_bytes() const override { return arrow_ ? arrow_->value_bytes() : records_.size(); }

  // The encoder is empty then and can be used again.
  Buffer finish() override;
  Buffer finish_as(model::BatchSequence sequence) override {
    number_.sequence = sequence;
    return finish();
  }

 private:
  model::DataType row_type_;
  model::SchemaId schema_;
  BatchNumber number_;
  std::optional<format::arrow::ArrowWriter> arrow_;        // else the rows are in records_
  std::optional<format::StatisticsCollector> statistics_;  // ARROW only
  format::RowFormat row_format_ = format::RowFormat::kIndexed;
  Buffer records_;
  int32_t rows_ = 0;
};

// What comes before records that are encoded already, without statistics. `crc`: that of the records, if it
// is known.
Buffer make_batch_header(const model::TableInfo& table, ByteView records, std::optional<uint32_t> crc,
                         int32_t rows, BatchNumber number);

}  // namespace strom::client
