#include "kafka/sparse_batch.h"

#include "kafka/batch_builder.h"

namespace strom::kafka {

Status visit_records(const format::LogBatchView& stored, const std::function<void(const Record&)>& visit) {
  RawBuffer storage;
  Result<RecordReader> reader = RecordReader::open(STROM_TRY(parse_stored(stored)), storage);
  for (Record record; reader.ok() && reader->next(record);) visit(record);
  const Status read = reader.ok() ? reader->status() : Status(reader.error());
  if (read.ok()) return {};
  return make_error(ErrorCode::kCorruptRecord, "corrupt Kafka batch at offset {}: {}", stored.base_offset(),
                    read.error().message);
}

Result<Buffer> retain_records(const format::LogBatchView& stored, OffsetWindow window,
                              const std::function<bool(const Record&)>& keep) {
  STROM_CHECK(stored.base_offset() <= window.from && window.from < window.to &&
              window.to <= stored.next_offset());
  const RecordBatch batch = STROM_TRY(parse_stored(stored));
  const bool has_same_base = window.from == stored.base_offset();
  BatchHeader header = batch.header;
  header.base_offset = window.from;
  header.last_offset_delta = 0;
  BatchBuilder builder(header);
  STROM_TRY(visit_records(stored, [&](const Record& record) {
    if (record.offset < window.from || record.offset >= window.to || !keep(record)) return;
    has_same_base ? builder.add_encoded(record) : builder.add(record);
  }));
  const StoredFields fields{.commit_timestamp = stored.commit_timestamp()};
  if (has_same_base && builder.record_count() == batch.header.record_count) return to_stored(batch, fields);
  const Buffer rebuilt = std::move(builder).finish();
  return to_stored(RecordBatch::parse(rebuilt).value(), fields);
}

void seal_sparse_batch(MutableBytes stored, model::Offset end, model::WriterId writer) {
  const format::LogBatchView view = format::LogBatchView::parse(stored).value();
  RecordBatch batch = parse_stored(view).value();
  const int64_t offsets = end - view.base_offset();
  STROM_CHECK(view.size() == stored.size() && offsets > 0 && offsets >= batch.header.record_count &&
                  offsets <= INT32_MAX,
              "the batch at offset {} cannot end at {}", view.base_offset(), end);
  batch.header.last_offset_delta = static_cast<int32_t>(offsets - 1);
  batch.header.flags &= static_cast<uint16_t>(~(BatchHeader::kTransactional | BatchHeader::kControl));
  batch.header.producer_id = -1;
  batch.header.producer_epoch = -1;
  batch.header.base_sequence = -1;
  // Kafka's prefix lands in the Fluss header, which is written after it.
  write_batch_header(stored.subspan(kStoredOverhead), batch.header);
  write_stored_header(stored.data(), batch, {.commit_timestamp = view.commit_timestamp(), .writer = writer});
}

}  // namespace strom::kafka
