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
  if (header.flags != 0 && (header.flags != BatchHeader::kTransactional || header.producer_id < 0)) {
    return error(Code::kInvalidRecord,
                 "a batch has the attributes {:#x} and producer ID {}; expected no control batch, and a "
                 "producer ID in a transactional one",
                 header.flags, header.producer_id);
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

bool limits_old_timestamps(const ProduceRules& rules) {
  return !rules.log_append_time && rules.max_before_ms != INT64_MAX;
}

// The timestamp -1 stands for none.
Status check_timestamp(int64_t timestamp, const ProduceRules& rules) {
  if (rules.log_append_time || timestamp == -1) return {};
  const int64_t now = rules.now.value;
  if (timestamp > now && timestamp - now > rules.max_after_ms) {
    return error(Code::kInvalidTimestamp,
                 "a record has the timestamp {}, over {} ms after the server's time {}; check the producer's "
                 "clock and that timestamps are in milliseconds, or raise message.timestamp.after.max.ms",
                 timestamp, rules.max_after_ms, now);
  }
  if (!limits_old_timestamps(rules) || timestamp >= now - rules.max_before_ms) return {};
  return error(Code::kInvalidTimestamp,
               "a record has the timestamp {}, over {} ms before the server's time {}; check the producer's "
               "clock, or raise message.timestamp.before.max.ms",
               timestamp, rules.max_before_ms, now);
}

Error missing_key(const Record& record) {
  return error(Code::kInvalidRecord, "the record at index {} has no key, which a compacted topic needs",
               record.offset);
}

// Returns the highest timestamp. The header's count and increasing offsets leave no room for a gap.
Result<int64_t> check_produced_records(const RecordBatch& batch, const ProduceRules& rules,
                                       RawBuffer& scratch) {
  RecordReader reader = STROM_TRY(RecordReader::open(batch, scratch, rules.max_decompressed_bytes));
  // Skipping tells only the highest timestamp.
  const bool checks_each = limits_old_timestamps(rules);
  const auto skip = [&] { return checks_each ? INT64_MIN : reader.skip_plain(rules.needs_keys); };
  int64_t max_timestamp = skip();
  for (Record record; reader.next(record);) {
    if (rules.needs_keys && !record.key) return missing_key(record);
    if (checks_each) STROM_TRY(check_timestamp(record.timestamp, rules));
    max_timestamp = std::max({max_timestamp, record.timestamp, skip()});
  }
  STROM_TRY(reader.status());
  STROM_TRY(check_timestamp(max_timestamp, rules));
  return max_timestamp;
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
  int64_t max_timestamp = STROM_TRY(check_produced_records(batch, rules, scratch));
  if (rules.log_append_time) {
    batch.header.flags |= BatchHeader::kLogAppendTime;
    max_timestamp = rules.now.value;
  }
  // Some producers do not set this field, and searches by time rely on it.
  if (std::exchange(batch.header.max_timestamp, max_timestamp) != max_timestamp || rules.log_append_time)
    write_batch_header(records.writable(), batch.header);
  const StoredFields fields = producer_fields(batch.header);
  ProducedBatch produced{.max_timestamp = model::Timestamp(max_timestamp), .writer = fields.writer};
  produced.is_transactional = (batch.header.flags & BatchHeader::kTransactional) != 0;
  if (headroom < kStoredOverhead) {
    produced.stored = Slice::own(to_stored(batch, fields));
  } else {
    produced.stored =
        Slice(records.owner(), {records.data() - kStoredOverhead, records.size() + kStoredOverhead});
    write_stored_header(produced.stored.writable().data(), batch, fields);
  }
  return produced;
}

std::vector<InvalidRecord> find_invalid_records(ByteView records, const ProduceRules& rules, size_t limit,
                                                RawBuffer& scratch) {
  const Result<RecordBatch> batch = RecordBatch::parse(records);
  if (!batch.ok() || batch->size() != records.size() || !check_produced_header(batch->header).ok()) return {};
  Result<RecordReader> reader = RecordReader::open(*batch, scratch, rules.max_decompressed_bytes);
  if (!reader.ok()) return {};
  std::vector<InvalidRecord> invalid;
  for (Record record; invalid.size() < limit && reader->next(record);) {
    Status valid =
        rules.needs_keys && !record.key ? missing_key(record) : check_timestamp(record.timestamp, rules);
    if (!valid.ok())
      invalid.push_back({static_cast<int32_t>(record.offset.value), std::move(valid).error().message});
  }
  return invalid.size() == limit || reader->status().ok() ? invalid : std::vector<InvalidRecord>();
}

}  // namespace strom::kafka
