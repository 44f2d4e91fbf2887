#include "client/kv_batch_encoder.h"

#include "client/table_keys.h"
#include "format/kv_batch_sequence.h"

namespace strom::client {

Result<std::shared_ptr<const KvRowFormat>> KvRowFormat::make(const model::TableInfo& table,
                                                             const std::vector<size_t>& left_out) {
  model::DataType row_type = table.schema.row_type();
  format::KeyEncoder key = STROM_TRY(primary_key_encoder(table, row_type));
  for (const size_t position : left_out) row_type.fields[position].type.nullable = true;
  return std::make_shared<const KvRowFormat>(KvRowFormat{
      table.schema_id, format::row_format(table.options.kv_format), std::move(row_type), std::move(key)});
}

Status KvBatchEncoder::add(const format::RowValue& row, format::ChangeType change) {
  const Buffer key = STROM_TRY(rows_->key.encode(row));
  if (change == format::ChangeType::kDelete) {
    batch_.remove(key);
  } else {
    batch_.put(key, STROM_TRY(format::encode_row(rows_->format, rows_->row_type, row)));
  }
  ++count_;
  return {};
}

Buffer KvBatchEncoder::finish_as(model::BatchSequence sequence) {
  Buffer batch = finish();
  format::set_kv_batch_sequence(batch, sequence);
  return batch;
}

}  // namespace strom::client
