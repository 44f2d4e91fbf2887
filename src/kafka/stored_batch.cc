#include "kafka/stored_batch.h"

#include <algorithm>
#include <array>

#include "base/crc32c.h"
#include "base/endian.h"
#include "format/log_batch_layout.h"
#include "kafka/batch_builder.h"
#include "model/topic.h"

namespace strom::kafka {
namespace {

// Smaller batches are cheaper to copy than to send as pieces of their own.
constexpr size_t kMinSharedBody = 4096;

Error corrupt_stored(const format::LogBatchView& stored, std::string_view reason) {
  return make_error(ErrorCode::kCorruptRecord, "corrupt Kafka batch at offset {}: {}", stored.base_offset(),
                    reason);
}

}  // namespace

void write_stored_header(uint8_t* to, const RecordBatch& batch, const StoredFields& fields) {
  namespace layout = format::layout;
  constexpr layout::Fields kAt = layout::of(format::LogMagic::kV0);
  STROM_CHECK(batch.header.last_offset_delta < INT32_MAX && batch.body.size() < INT32_MAX - kAt.header_size);
  const size_t length = kAt.header_size - format::kLogBatchOverhead + batch.body.size();
  store_le(to + layout::kBaseOffset, batch.header.base_offset.value);
  store_le(to + layout::kLength, static_cast<int32_t>(length));
  to[layout::kMagic] = static_cast<uint8_t>(format::LogMagic::kV0);
  store_le(to + layout::kCommitTimestamp, fields.commit_timestamp.value);
  store_le(to + kAt.schema, static_cast<int16_t>(model::kKafkaSchema.value));
  // Append-only, and the transaction role, whose two lower bits are Kafka's flags.
  constexpr uint16_t kRoleFlags = BatchHeader::kTransactional | BatchHeader::kControl;
  static_assert(kRoleFlags << 1 == static_cast<uint8_t>(format::TransactionRole::kCommit));
  to[kAt.attributes] =
      static_cast<uint8_t>(1 | (batch.header.flags & kRoleFlags) << 1 | (fields.aborts ? 0x80 : 0));
  store_le(to + kAt.last_offset_delta, batch.header.last_offset_delta);
  store_le(to + kAt.writer, fields.writer.value);
  store_le(to + kAt.sequence, fields.sequence.value);
  store_le(to + kAt.record_count, batch.header.last_offset_delta + 1);
  const uint32_t header_crc = crc32c({to + kAt.schema, to + kAt.header_size});
  store_le(to + kAt.crc, joined_crc32c(header_crc, batch.body_crc(), batch.body.size()));
}

Buffer to_stored(const RecordBatch& batch, const StoredFields& fields) {
  Buffer stored;
  stored.reserve(format::kMinLogBatchHeaderSize + batch.body.size());
  stored.resize(format::kMinLogBatchHeaderSize);
  write_stored_header(stored.data(), batch, fields);
  append(stored, batch.body);
  return stored;
}

Buffer stored_marker(const model::TransactionMarker& marker, model::Timestamp now) {
  // Both start with a version of 0. The key then has the type, and the value the coordinator's epoch.
  const std::array<uint8_t, 4> key{0, 0, 0, static_cast<uint8_t>(marker.commits ? 1 : 0)};
  std::array<uint8_t, 6> value{};
  store_be(value.data() + 2, marker.coordinator_epoch);
  BatchBuilder builder({.flags = BatchHeader::kTransactional | BatchHeader::kControl,
                        .producer_id = marker.producer.id,
                        .producer_epoch = marker.producer.epoch});
  builder.add({.timestamp = now.value, .key = ByteView(key), .value = ByteView(value)});
  const Buffer batch = std::move(builder).finish();
  const int64_t number = marker.number.value < 0 ? model::kNoSequence.value : marker.number.value & INT32_MAX;
  return to_stored(RecordBatch::parse(batch).value(),
                   {.writer = marker.producer.writer(),
                    .sequence = model::BatchSequence(static_cast<int32_t>(number)),
                    .aborts = !marker.commits});
}

Result<RecordBatch> parse_stored(const format::LogBatchView& stored) {
  if (stored.schema() != model::kKafkaSchema) return corrupt_stored(stored, "its schema ID is not 0");
  auto batch = RecordBatch::parse_body(stored.records(), stored.base_offset());
  if (!batch.ok()) return corrupt_stored(stored, batch.error().message);
  if (batch->header.last_offset() != stored.last_offset())
    return corrupt_stored(stored, "its last offsets differ");
  return batch;
}

Result<std::vector<Slice>> to_fetched(const Slice& stored, const model::EpochStart& epochs) {
  std::vector<Slice> parts;
  // All copied bytes share one allocation, of which only the written part is touched.
  const SharedBuffer copied(stored.size());
  const Slice copies(copied);
  size_t begin = 0;
  size_t end = 0;
  format::LogBatchIterator batches(stored.view(), format::PartialTail::kError);
  while (STROM_TRY(batches.next())) {
    const RecordBatch batch = STROM_TRY(parse_stored(batches.batch()));
    if (batch.header.record_count == 0 && end > 0) continue;
    const model::Offset base = batch.header.base_offset;
    write_batch_prefix(copied.data() + end, base, batch.body.size(),
                       epochs.epoch_of(batch.header.last_offset()));
    end += kBatchPrefixBytes;
    if (batch.body.size() < kMinSharedBody) {
      std::ranges::copy(batch.body, copied.data() + end);
      end += batch.body.size();
      continue;
    }
    parts.push_back(copies.sub(begin, end - begin));
    parts.emplace_back(stored.owner(), batch.body);
    begin = end;
  }
  if (end > begin) parts.push_back(copies.sub(begin, end - begin));
  return parts;
}

Result<std::optional<TimedOffset>> find_record(ByteView stored, TimedOffset least) {
  RawBuffer scratch;
  format::LogBatchIterator batches(stored, format::PartialTail::kError);
  while (STROM_TRY(batches.next())) {
    const RecordBatch batch = STROM_TRY(parse_stored(batches.batch()));
    if (batch.header.max_timestamp < least.timestamp.value) continue;
    Result<RecordReader> reader = RecordReader::open(batch, scratch);
    for (Record record; reader.ok() && reader->next(record);) {
      if (record.offset >= least.offset && record.timestamp >= least.timestamp.value)
        return std::optional(TimedOffset{record.offset, model::Timestamp(record.timestamp)});
    }
    if (const Status read = reader.ok() ? reader->status() : reader.error(); !read.ok())
      return corrupt_stored(batches.batch(), read.error().message);
  }
  return std::optional<TimedOffset>();
}

Result<std::optional<TimedOffset>> find_newest_record(ByteView stored, model::Offset from, model::Offset to) {
  RawBuffer scratch;
  TimedOffset newest{model::Offset(-1), model::kNoTimestamp};
  format::LogBatchIterator batches(stored, format::PartialTail::kError);
  while (STROM_TRY(batches.next())) {
    const RecordBatch batch = STROM_TRY(parse_stored(batches.batch()));
    if (batch.header.max_timestamp <= newest.timestamp.value) continue;
    Result<RecordReader> reader = RecordReader::open(batch, scratch);
    for (Record record; reader.ok() && reader->next(record);) {
      if (record.offset >= from && record.offset < to && record.timestamp > newest.timestamp.value)
        newest = {record.offset, model::Timestamp(record.timestamp)};
    }
    if (const Status read = reader.ok() ? reader->status() : reader.error(); !read.ok())
      return corrupt_stored(batches.batch(), read.error().message);
  }
  return newest.timestamp > model::kNoTimestamp ? std::optional(newest) : std::nullopt;
}

}  // namespace strom::kafka
