#include "format/batch_converter.h"

#include <algorithm>

#include "base/contains.h"
#include "base/endian.h"
#include "format/batch_limits.h"
#include "format/log_batch_layout.h"
#include "format/log_batch_records.h"

namespace strom::format {

using model::DataType;

namespace {

Result<DataType> row_type_at(const model::Schema& schema, std::span<const int32_t> positions) {
  DataType all = schema.row_type();
  if (positions.empty()) return all;
  std::vector<model::DataField> fields;
  for (const int32_t position : positions) {
    if (position < 0 || static_cast<size_t>(position) >= all.fields.size()) {
      return make_error(ErrorCode::kInvalidColumnProjection,
                        "projected position {} is out of range: the schema has {} columns", position,
                        all.fields.size());
    }
    fields.push_back(all.fields[static_cast<size_t>(position)]);
  }
  return DataType::row(std::move(fields));
}

// Never empty, since a projection needs a column.
Result<std::vector<int32_t>> positions_of(const DataType& wanted, const model::Schema& schema) {
  std::vector<int32_t> positions;
  for (const model::ColumnSource& source : STROM_TRY(model::map_columns(schema.row_type(), wanted))) {
    if (source.index) positions.push_back(static_cast<int32_t>(*source.index));
  }
  std::ranges::sort(positions);
  if (positions.empty()) positions.push_back(0);
  return positions;
}

Error converted_batch_too_large() {
  return make_error(ErrorCode::kRecordTooLarge, "it would take more than {} bytes", kMaxLogBatchBytes);
}

Status convert_row_records(const RowConverter& converter, const LogBatchView& batch, Splice& out) {
  const size_t start = out.size();
  RowConverter::Scratch scratch;
  Buffer row;
  Buffer record;
  RowRecordIterator records(batch.records(), batch.record_count());
  while (STROM_TRY(records.next())) {
    row.clear();
    record.clear();
    STROM_TRY(converter.convert(records.record().row, scratch, row));
    append_row_record(record, records.record().change, row);
    out.add(record);
    if (out.size() - start > kMaxLogBatchBytes) return converted_batch_too_large();
  }
  return {};
}

Status convert_batch(const LogBatchView& batch, const BatchConverter& converter, const Conversion& conversion,
                     Splice& out) {
  const layout::Fields& fields = layout::of(batch.magic());
  const Splice::Mark start = out.mark();
  out.add(batch.bytes().first(fields.header_size));
  if (!batch.header().is_empty()) STROM_TRY(converter.convert_records(batch, out));
  const size_t size = out.size() - start.size;
  if (size > kMaxLogBatchBytes) return converted_batch_too_large();
  uint8_t* const header = out.at(start);
  store_le(header + layout::kLength, static_cast<int32_t>(size - kLogBatchOverhead));
  store_le(header + fields.schema, static_cast<int16_t>(conversion.target.value));
  if (fields.statistics_size != 0) store_le(header + fields.statistics_size, int32_t{0});
  if (conversion.projected) return {};
  store_le(header + fields.crc,
           out.derive_crc(start, fields.schema, batch.bytes().subspan(fields.schema), batch.header().crc));
  return {};
}

Status add_converted_batch(const LogBatchView& batch, const Conversion& conversion, Splice& out) {
  const auto converter = conversion.converters.find(batch.schema());
  if (converter != conversion.converters.end()) {
    const Splice::Mark start = out.mark();
    const Status converted = convert_batch(batch, *converter->second, conversion, out);
    if (converted.ok()) return {};
    out.truncate(start);
    if (conversion.projected || converted.code() != ErrorCode::kCorruptRecord) {
      return in_context(converted.error(), "failed to convert the batch at offset {} from schema {} to {}",
                        batch.base_offset(), batch.schema(), conversion.target);
    }
  }
  out.add_source(batch.bytes());
  return {};
}

}  // namespace

Result<BatchConverter> BatchConverter::make(model::LogFormat format, const model::Schema& from,
                                            const model::Schema& to, std::span<const int32_t> positions) {
  BatchConverter converter;
  const DataType target = STROM_TRY(row_type_at(to, positions));
  if (!positions.empty()) converter.source_positions_ = STROM_TRY(positions_of(target, from));
  const DataType source = STROM_TRY(row_type_at(from, converter.source_positions_));
  if (format == model::LogFormat::kArrow) {
    arrow::MessageConverter message(source, target, STROM_TRY(model::map_columns(source, target)));
    if (!message.is_identity()) converter.message_ = std::move(message);
  } else {
    RowConverter rows = STROM_TRY(RowConverter::make(row_format(format), source, target));
    converter.patcher_ = RowPatcher::make(rows);
    if (!rows.is_identity()) converter.rows_ = std::move(rows);
  }
  return converter;
}

Status BatchConverter::convert_records(const LogBatchView& batch, Splice& out) const {
  if (patcher_ && patcher_->patch(batch.records(), batch.record_count(), out)) return {};
  if (rows_) return convert_row_records(*rows_, batch, out);
  if (!message_) {
    out.add_source(batch.records());
    return {};
  }
  const ArrowRecords records = STROM_TRY(batch.arrow_records());
  out.add_source(records.change_types);
  return message_->convert(records.message, static_cast<size_t>(batch.record_count()), out);
}

std::vector<model::SchemaId> other_schemas(ByteView batches, model::SchemaId target) {
  std::vector<model::SchemaId> others;
  for (size_t at = 0; at + kMinLogBatchHeaderSize <= batches.size();) {
    const uint8_t* const batch = batches.data() + at;
    const auto magic = static_cast<LogMagic>(batch[layout::kMagic]);
    if (magic > LogMagic::kV2) break;
    const model::SchemaId schema(load_le<int16_t>(batch + layout::of(magic).schema));
    if (schema != target && !contains(others, schema)) others.push_back(schema);
    at += kLogBatchOverhead + load_le<uint32_t>(batch + layout::kLength);
  }
  return others;
}

Result<ConvertedBatches> convert_batches(const Slice& batches, const Conversion& conversion) {
  ConvertedBatches result;
  Splice out(batches);
  LogBatchIterator each(batches.view(), PartialTail::kError);
  while (STROM_TRY(each.next())) {
    const bool first = out.size() == 0;
    const bool required = first && conversion.at_least_one_batch;
    const Splice::Mark start = out.mark();
    const Status added = add_converted_batch(each.batch(), conversion, out);
    if (!added.ok() && first) return added.error();
    if (added.ok() && out.size() <= (required ? conversion.largest_batch : conversion.max_bytes)) continue;
    if (required) result.too_large = out.size();
    result.stopped_at = each.batch().base_offset();
    out.truncate(start);
    break;
  }
  result.parts = std::move(out).finish();
  return result;
}

}  // namespace strom::format
