#include "client/log_batch_encoder.h"

#include "base/crc32c.h"
#include "format/log_batch_records.h"

namespace strom::client {

namespace {

format::arrow::WriterOptions arrow_options(const model::TableOptions& options) {
  using format::arrow::Compression;
  Compression compression = Compression::kNone;
  if (options.arrow_compression == model::ArrowCompression::kLz4Frame) compression = Compression::kLz4Frame;
  if (options.arrow_compression == model::ArrowCompression::kZstd) compression = Compression::kZstd;
  return {.compression = compression, .zstd_level = options.zstd_level};
}

}  // namespace

LogBatchEncoder::LogBatchEncoder(const model::TableInfo& table, BatchNumber number)
    : row_type_(table.schema.row_type()), schema_(table.schema_id), number_(number) {
  if (table.options.log_format == model::LogFormat::kArrow) {
    arrow_.emplace(row_type_, arrow_options(table.options));
    auto columns = format::statistics_columns(table.options.statistics, table.schema);
    if (!columns.empty()) statistics_.emplace(table.schema, std::move(columns));
  } else {
    row_format_ = format::row_format(table.options.log_format);
  }
}

Status LogBatchEncoder::add(const format::RowValue& row) {
  if (arrow_) {
    STROM_TRY(arrow_->add(row));
    if (statistics_) statistics_->add(row);
  } else {
    const Buffer bytes = STROM_TRY(format::encode_row(row_format_, row_type_, row));
    format::append_row_record(records_, format::ChangeType::kAppendOnly, bytes);
  }
  ++rows_;
  return {};
}

void LogBatchEncoder::add_block_rows(const format::arrow::BlockRows& rows, std::span<const uint32_t> chosen) {
  STROM_CHECK(arrow_.has_value(), "only ARROW batches take blocks");
  arrow_->add_block_rows(rows, chosen).value();
  if (statistics_) statistics_->add(rows.block(), chosen);
  rows_ += static_cast<int32_t>(chosen.size());
}

Buffer LogBatchEncoder::finish() {
  if (arrow_) records_ = arrow_->finish();
  format::LogBatchSpec spec{.schema = schema_, .writer = number_.writer, .sequence = number_.sequence};
  if (statistics_) {
    spec.magic = format::LogMagic::kV1;
    auto bytes = statistics_->finish();
    if (bytes.ok()) spec.statistics = *std::move(bytes);  // readers do without them, too
  }
  format::LogBatchBuilder builder(std::move(spec));
  builder.set_records(records_, rows_);
  records_.clear();
  rows_ = 0;
  return std::move(builder).finish();
}

Buffer make_batch_header(const model::TableInfo& table, ByteView records, std::optional<uint32_t> crc,
                         int32_t rows, BatchNumber number) {
  format::LogBatchBuilder builder(
      {.schema = table.schema_id, .writer = number.writer, .sequence = number.sequence});
  return std::move(builder).finish_before(records, crc ? *crc : crc32c(records), rows);
}

}  // namespace strom::client
