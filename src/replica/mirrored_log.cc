#include "replica/mirrored_log.h"

#include <algorithm>

#include "kafka/batch_builder.h"
#include "kafka/stored_batch.h"
#include "model/mirror_offsets.h"
#include "rpc/messages/mirror_batch.h"

namespace strom::replica {

using model::Offset;
using rpc::MirrorLead;

namespace {

static_assert(MirrorLead::kBytes == kafka::kStoredOverhead);

// The source ID of a mirrored batch is a set of these flags, so every writer snapshot keeps the last batch of
// each kind.
constexpr int32_t kSourceHasHoles = 1;
constexpr int32_t kSourceAgesByArrival = 2;

Error invalid_mirror_batch(Offset base, std::string_view reason) {
  return make_error(ErrorCode::kCorruptRecord, "invalid mirror batch at offset {}: {}", base, reason);
}

Buffer empty_mirror_batch(Offset base, Offset end) {
  return kafka::BatchBuilder({.base_offset = base, .last_offset_delta = static_cast<int32_t>(end - base - 1)})
      .finish();
}

// `sent` has room for the stored header, followed by the valid `batch`.
MirrorBatch store_mirror_batch(Slice sent, const kafka::RecordBatch& batch, bool ages_by_arrival,
                               const log::SourceState& sources) {
  const int32_t holes = batch.header.last_offset_delta + 1 - batch.header.record_count;
  const model::SourcePoint end{
      model::SourceId((holes > 0 ? kSourceHasHoles : 0) | (ages_by_arrival ? kSourceAgesByArrival : 0)),
      model::SourcePosition(batch.header.last_offset().next().value)};
  kafka::write_stored_header(sent.writable().data(), batch,
                             {.writer = end.writer(), .sequence = end.sequence()});
  return {std::move(sent), sources.position(end.source), holes};
}

MirrorBatch store_mirror_gap(Offset base, const MirrorLead& lead, const log::SourceState& sources) {
  Buffer bytes(MirrorLead::kBytes);
  append(bytes, empty_mirror_batch(base, lead.end));
  Slice sent = Slice::own(std::move(bytes));
  const auto batch = kafka::RecordBatch::parse(sent.view().subspan(MirrorLead::kBytes)).value();
  return store_mirror_batch(std::move(sent), batch, lead.ages_by_arrival, sources);
}

Status check_mirror_base(Offset base, const MirrorTarget& target) {
  if (base != target.next) {
    return make_error(ErrorCode::kOutOfOrderSequence,
                      "the log ends at offset {}, but the mirror's batch begins at {}", target.next, base);
  }
  // A restore can bring back table.mirror together with records that were written after the promotion.
  const Offset mirrored =
      std::max({MirroredRange::of(target.sources).end, target.sources.known_from(), target.start});
  if (target.next <= mirrored) return {};
  return make_error(ErrorCode::kOutOfOrderSequence, "the log has records of clients from offset {} on",
                    mirrored);
}

}  // namespace

MirroredRange MirroredRange::of(const log::SourceState& sources) {
  MirroredRange range;
  for (const auto& [source, entry] : sources.entries()) {
    const Offset end = entry.last_offset.next();
    if ((source.value & kSourceHasHoles) != 0) range.holes_end = std::max(range.holes_end, end);
    if (end < range.end) continue;
    range.end = end;
    range.last_commit = entry.timestamp;
    range.ages_by_arrival = (source.value & kSourceAgesByArrival) != 0;
  }
  return range;
}

Result<MirrorBatch> accept_mirror_batch(const Slice& sent, Offset base, const MirrorTarget& target) {
  const std::optional<MirrorLead> lead = MirrorLead::decode(sent.view());
  if (!lead) return invalid_mirror_batch(base, "its lead is truncated or has unknown flags");
  STROM_TRY(check_mirror_base(base, target));
  if (lead->end <= base || lead->end - base > MirrorLead::kMaxOffsets ||
      lead->end.value > model::kMaxMirrorOffset) {
    return invalid_mirror_batch(
        base, fmt::format("it ends at {}; expected 1 to 2^31 - 1 offsets, up to 2^62", lead->end));
  }
  const ByteView bytes = sent.view().subspan(MirrorLead::kBytes);
  if (bytes.empty()) return store_mirror_gap(base, *lead, target.sources);
  const Result<kafka::RecordBatch> batch = kafka::RecordBatch::parse(bytes);
  if (!batch.ok()) return invalid_mirror_batch(base, batch.error().message);
  const kafka::BatchHeader& header = batch->header;
  if (batch->size() != bytes.size() || header.base_offset != base || header.last_offset().next() != lead->end)
    return invalid_mirror_batch(base, fmt::format("expected one batch that ends at {}", lead->end));
  if ((header.flags & ~kafka::BatchHeader::kLogAppendTime) != 0 || header.producer_id != -1)
    return invalid_mirror_batch(base, "expected no producer, and no flag but LogAppendTime");
  if (const Status intact = batch->check_crc(); !intact.ok())
    return invalid_mirror_batch(base, intact.error().message);
  return store_mirror_batch(sent, *batch, lead->ages_by_arrival, target.sources);
}

MirrorBatch start_offset_filler(const MirrorTarget& target) {
  STROM_CHECK(target.next < target.start, "a log that ends at offset {} has reached {}", target.next,
              target.start);
  const MirrorLead lead{.end = std::min(target.start, target.next + MirrorLead::kMaxOffsets)};
  return store_mirror_gap(target.next, lead, target.sources);
}

}  // namespace strom::replica
