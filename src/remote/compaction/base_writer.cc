#include "remote/compaction/base_writer.h"

#include <algorithm>
#include <utility>

#include "kafka/sparse_batch.h"
#include "model/topic.h"
#include "remote/compaction/plan.h"

namespace strom::remote {

using model::Offset;
using model::Timestamp;

namespace {

// A batch of the base has no writer. That field holds this value minus the time at which it entered the base.
constexpr int64_t kEnteredAtZero = -2;

}  // namespace

Timestamp time_in_base(const format::LogBatchHeader& header) {
  const bool is_in_base = header.schema == model::kKafkaSchema && header.writer.value <= kEnteredAtZero;
  return is_in_base ? Timestamp(kEnteredAtZero - header.writer.value) : model::kNoTimestamp;
}

Status BaseWriter::add(ByteView batches, Offset until, const kafka::HiddenBatches& hidden) {
  STROM_CHECK(until - start_ <= INT32_MAX, "a segment cannot have the offsets {} to {}", start_, until - 1);
  format::LogBatchIterator iterator(batches, format::PartialTail::kError);
  const uint64_t limit = read_bytes_ + kafka::kMaxBatchBytes;
  while (end_ < until && read_bytes_ < limit && STROM_TRY(iterator.next())) {
    const format::LogBatchView& batch = iterator.batch();
    STROM_CHECK(batch.base_offset() <= end_ && end_ < batch.next_offset(),
                "INV-1: expected a batch with offset {}, found offsets {} to {}", end_, batch.base_offset(),
                batch.last_offset());
    STROM_TRY(add_batch(batch, std::min(batch.next_offset(), until), hidden.contains(batch.header())));
  }
  return {};
}

Status BaseWriter::add_batch(const format::LogBatchView& batch, Offset to, bool is_hidden) {
  const Timestamp earlier = time_in_base(batch.header());
  const Timestamp entered = earlier != model::kNoTimestamp ? earlier : std::max(now_, Timestamp(0));
  const bool drops_tombstones = is_tombstone_expired(earlier, topic_, now_);
  int64_t kept = 0;
  const auto survives = [&](const kafka::Record& record) {
    read_bytes_ += record.encoded.size();
    const bool is_tombstone = record.key && !record.value;
    const bool is_superseded = record.key && keys_.find(*record.key) > record.offset;
    if (is_hidden || is_superseded || (is_tombstone && drops_tombstones)) {
      ++removed_;
      return false;
    }
    if (is_tombstone && (oldest_tombstone_ == model::kNoTimestamp || entered < oldest_tombstone_))
      oldest_tombstone_ = entered;
    ++kept;
    return true;
  };
  const Buffer survivors = STROM_TRY(kafka::retain_records(batch, {end_, to}, survives));
  // The first batch stays even if it is empty, since no batch precedes it that could take its offsets.
  if (kept > 0 || size() == 0) {
    if (size() == 0) first_timestamp_ = batch.commit_timestamp();
    if (size() > 0) seal_last_batch();
    last_position_ = size();
    last_entered_ = entered;
    append(output_.records, survivors);
  }
  records_ += kept;
  max_timestamp_ = std::max(max_timestamp_, batch.commit_timestamp());
  end_ = to;
  return {};
}

void BaseWriter::seal_last_batch() {
  const MutableBytes batch = MutableBytes(output_.records).subspan(last_position_);
  kafka::seal_sparse_batch(batch, end_, model::WriterId(kEnteredAtZero - last_entered_.value));
  indexes_.add(format::LogBatchHeader::parse(batch).value(), batch, start_, last_position_);
}

BaseWriter::Output BaseWriter::finish() && {
  STROM_CHECK(end_ > start_, "the compacted segment at offset {} is empty", start_);
  seal_last_batch();
  output_.offset_index = indexes_.take_offset_index();
  output_.time_index = indexes_.take_time_index();
  output_.segment = {.start = start_,
                     .end = end_,
                     .logical_start = start_,
                     .logical_end = end_,
                     .max_timestamp = max_timestamp_,
                     .bytes = size(),
                     .min_schema = model::kKafkaSchema,
                     .compacted = model::CompactedSegment{records_, oldest_tombstone_}};
  output_.segment.max_record_time = indexes_.max_record_time();
  output_.time_spans = indexes_.time_spans();
  return std::move(output_);
}

}  // namespace strom::remote
