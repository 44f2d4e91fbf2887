#include "kafka/produced_batch.h"

#include <algorithm>
#include <utility>

#include "model/topic.h"

namespace strom::kafka {
namespace {

Status check_produced_header(const BatchHeader& header) {
  if ((header.flags & BatchHeader::kLogAppendTime) != 0)
    return error(Code::kInvalidTimestamp,
                 "a batch has the timestamp type LogAppendTime; expected CreateTime");
  if (header.flags != 0) {
    return error(Code::kInvalidRecord,
                 "a batch has the attributes {:#x}; transactional and control batches are not supported",
                 header.flags);
  }
  if (header.base_offset.value != 0 || header.record_count - 1 != header.last_offset_delta) {
    return error(Code::kInvalidRecord,
                 "a batch of {} records has the offsets {} to {}; expected one per record, from 0",
                 header.record_count, header.base_offset, header.last_offset());
  }
  if (header.producer_id >= 0 && (writer_of(header) == model::kNoWriter || header.base_sequence < 0)) {
    return error(Code::kInvalidRecord,
                 "a batch has producer ID {}, epoch {} and sequence {}; expected an ID from InitProducerId "
                 "and no negative number",
                 header.producer_id, header.producer_epoch, header.base_sequence);
  }
  return {};
}

// Returns the highest timestamp. The header's count and increasing offsets leave no room for a gap.
Result<int64_t> check_produced_records(const RecordBatch& batch, const ProduceRules& rules,
                                       RawBuffer& scratch) {
  RecordReader reader = STROM_TRY(RecordReader::open(batch, scratch, rules.max_decompressed_bytes));
  int64_t max_timestamp = reader.skip_plain(rules.needs_keys);
  for (Record record; reader.next(record);) {
    if (rules.needs_keys && !record.key)
      return error(Code::kInvalidRecord, "the record at index {} has no key, which a compacted topic needs",
                   record.offset);
    max_timestamp = std::max({max_timestamp, record.timestamp, reader.skip_plain(rules.needs_keys)});
  }
  STROM_TRY(reader.status());
  if (max_timestamp <= rules.now.value + kMaxFutureMs) return max_timestamp;
  return error(Code::kInvalidTimestamp,
               "a record has the timestamp {}, over an hour after the server's time {}; check the producer's "
               "clock, and that timestamps are in milliseconds",
               max_timestamp, rules.now);
}

// Sequences count records, and 0 follows 2^31 - 1.
StoredFields producer_fields(const BatchHeader& header) {
  if (header.producer_id < 0) return {};
  const int64_t last = (int64_t{header.base_sequence} + header.last_offset_delta) & INT32_MAX;
  return {.writer = writer_of(header), .sequence = model::BatchSequence(static_cast<int32_t>(last))};
}

}  // namespace

model::WriterId writer_of(const BatchHeader& header) {
  if (header.producer_id < 0 || header.producer_id > model::Producer::kMaxId || header.producer_epoch < 0)
    return model::kNoWriter;
  return model::Producer{header.producer_id, header.producer_epoch}.writer();
}

Result<ProducedBatch> accept_batch(const Slice& records, size_t headroom, const ProduceRules& rules,
                                   RawBuffer& scratch) {
  scratch.truncate(0);
  if (records.empty()) return error(Code::kInvalidRecord, "the request has no batch for the partition");
  if (const size_t limit = std::min(rules.max_batch_bytes, kMaxBatchBytes); records.size() > limit) {
    return error(Code::kMessageTooLarge,
                 "a batch has {} bytes, the topic's limit is {}; send smaller batches", records.size(),
                 limit);
  }
  RecordBatch batch = STROM_TRY(RecordBatch::parse(records.view()));
  if (batch.size() != records.size())
    return error(Code::kInvalidRecord, "{} bytes follow a batch; expected one batch per partition",
                 records.size() - batch.size());
  STROM_TRY(batch.check_crc());
  STROM_TRY(check_produced_header(batch.header));
  const int64_t max_timestamp = STROM_TRY(check_produced_records(batch, rules, scratch));
  // Some producers do not set this field, and searches by time rely on it.
  if (std::exchange(batch.header.max_timestamp, max_timestamp) != max_timestamp)
    write_batch_header(records.writable(), batch.header);
  const StoredFields fields = producer_fields(batch.header);
  ProducedBatch produced{.max_timestamp = model::Timestamp(max_timestamp), .writer = fields.writer};
  if (headroom < kStoredOverhead) {
    produced.stored = Slice::own(to_stored(batch, fields));
  } else {
    produced.stored =
        Slice(records.owner(), {records.data() - kStoredOverhead, records.size() + kStoredOverhead});
    write_stored_header(produced.stored.writable().data(), batch, fields);
  }
  return produced;
}

}  // namespace strom::kafka
