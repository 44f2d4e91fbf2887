#include "kafka/gap_batches.h"

#include <algorithm>
#include <array>

#include "base/endian.h"
#include "kafka/batch_builder.h"
#include "kafka/sparse_batch.h"

namespace strom::kafka {

using model::Offset;

bool starts_sparse(ByteView stored) {
  if (stored.empty()) return false;
  const auto first = format::LogBatchView::parse(stored);
  if (!first.ok()) return false;
  const auto batch = parse_stored(*first);
  return batch.ok() && batch->header.record_count <= batch->header.last_offset_delta;
}

Result<BatchGap> leading_gap(ByteView stored, Offset from) {
  BatchGap gap{.next = from};
  format::LogBatchIterator batches(stored, format::PartialTail::kError);
  while (STROM_TRY(batches.next())) {
    const format::LogBatchView& batch = batches.batch();
    const int32_t records = STROM_TRY(parse_stored(batch)).header.record_count;
    // Offsets increase, so the last record is at least this far into the batch.
    bool has_record = records > 0 && batch.base_offset() + (records - 1) >= from;
    if (records > 0 && !has_record)
      STROM_TRY(visit_records(batch, [&](const Record& record) { has_record = record.offset >= from; }));
    if (has_record) break;
    gap = {gap.bytes + batch.size(), batch.next_offset()};
  }
  return gap;
}

Buffer batches_with_records(Buffer batches, const model::EpochStart& epochs) {
  size_t kept = 0;
  for (size_t at = 0; at < batches.size();) {
    const RecordBatch batch = RecordBatch::parse(ByteView(batches).subspan(at)).value();
    if (batch.header.record_count > 0) {
      if (kept < at) std::ranges::copy(batch.body, batches.data() + kept + kBatchPrefixBytes);
      const Offset base = batch.header.base_offset;
      write_batch_prefix(batches.data() + kept, base, batch.body.size(),
                         epochs.epoch_of(batch.header.last_offset()));
      kept += batch.size();
    }
    at += batch.size();
  }
  batches.resize(kept);
  return batches;
}

// Older versions of Sarama continue after the first offset of an empty batch, so it has only one.
Buffer gap_batch(Offset end, const model::EpochStart& epochs) {
  Buffer batch = BatchBuilder({.base_offset = end - 1}).finish();
  write_batch_prefix(batch.data(), end - 1, batch.size() - kBatchPrefixBytes, epochs.epoch_of(end - 1));
  return batch;
}

Buffer filled_gap_batch(Offset from, Offset end) {
  STROM_CHECK(Offset(0) < from && from < end, "offsets {} to {} are no gap after a record", from, end);
  const auto offsets = static_cast<int32_t>(std::min<int64_t>(end - from, INT32_MAX - 1));
  BatchBuilder builder({.base_offset = from - 1, .last_offset_delta = offsets});
  builder.add({.offset = from - 1});
  return std::move(builder).finish();
}

Buffer marker_gap_batch(ByteView prefix, Offset end) {
  constexpr size_t kEpochAt = 12;
  STROM_CHECK(prefix.size() >= kBatchPrefixBytes, "{} bytes are no prefix of a batch", prefix.size());
  const std::array<uint8_t, 4> key{0, 0, 0, 1};
  const std::array<uint8_t, 6> value{};
  BatchBuilder builder(
      {.base_offset = end - 1, .flags = BatchHeader::kTransactional | BatchHeader::kControl});
  builder.add({.offset = end - 1, .key = ByteView(key), .value = ByteView(value)});
  Buffer batch = std::move(builder).finish();
  write_batch_prefix(batch.data(), end - 1, batch.size() - kBatchPrefixBytes,
                     model::LeaderEpoch(load_be<int32_t>(prefix.data() + kEpochAt)));
  return batch;
}

}  // namespace strom::kafka
