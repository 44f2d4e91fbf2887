#include "ingest/topic/positions.h"

namespace strom::ingest::topic {

StoredRange stored_range(const client::SourceWriter* writer, model::SourcePoint era_start) {
  if (writer == nullptr) return {};
  StoredRange range{.complete = kMaxOffset};
  for (const client::BucketSources& bucket : writer->initial_positions().buckets) {
    const model::SourcePosition position = bucket.position(era_start.source);
    const int64_t offset = model::era_of(position) == model::era_of(era_start.position)
                               ? std::max<int64_t>(position - era_start.position, 0)
                               : 0;
    range = {std::max(range.era, model::era_of(position)), std::min(range.complete, offset),
             std::max(range.end, offset)};
  }
  if (!writer->table().has_bucket_key()) range.complete = range.end;
  return range;
}

int64_t base_era(const TopicState& state) {
  return state.partitions.empty() ? 0 : std::ranges::min(state.partitions, {}, &PartitionState::era).era;
}

Status follow_topic(const TopicStatus& status, Mode mode, TopicState& state) {
  const bool is_new = state.identity.empty();
  const size_t known = state.partitions.size();
  const size_t count = status.partitions.size();
  if (!is_new && status.identity != state.identity)
    return make_error(kHistoryLost, "the topic was recreated or its cluster replaced: expected {}, found {}",
                      state.identity, status.identity);
  if (count < known)
    return make_error(kHistoryLost, "the topic was recreated: expected {} partitions, found {}", known,
                      count);
  if (count > known && !is_new && mode != Mode::kAppend)
    return make_error(kHistoryLost,
                      "the topic grew from {} to {} partitions, which can reorder the updates of a key, also "
                      "in a resync unless the earlier records are deleted and sent again",
                      known, count);
  std::vector<PartitionState> partitions = state.partitions;
  for (size_t i = 0; i < count; ++i) {
    const PartitionStatus& now = status.partitions[i];
    if (i >= model::kSourceIdsPerPipeline || now.end >= kMaxOffset)
      return make_error(kTableStops, "a topic can have {} partitions, and offsets below {}",
                        model::kSourceIdsPerPipeline, kMaxOffset);
    if (i >= known) partitions.push_back({.next = is_new ? now.start : 0, .era = base_era(state)});
    const int64_t next = partitions[i].next;
    if (now.diverged && now.end >= next) {
      return make_error(
          kHistoryLost,
          "partition {} was recreated or may have lost records: those before offset {} cannot be "
          "confirmed as the ones that were read",
          i, next);
    }
    if (now.end < next) {
      return make_error(
          kHistoryLost,
          "partition {} was recreated or may have lost records: it was read up to offset {}, and ends at {}",
          i, next, now.end);
    }
    if (now.start > next)
      return make_error(kHistoryLost, "offsets {} to {} of partition {} were deleted before they were read",
                        next, now.start - 1, i);
    partitions[i].mark = now.mark;
  }
  state.partitions = std::move(partitions);
  state.identity = status.identity;
  state.own_table = status.own_table;
  return {};
}

PartitionState continue_partition(PartitionState state, const PartitionStatus& status, StoredRange rows,
                                  StoredRange letters) {
  const int64_t valid_end = status.diverged.value_or(status.end);
  state.next = std::max(status.start, std::min(std::max(state.next, rows.complete), valid_end));
  state.mark = status.mark;
  std::erase_if(state.samples, [&](Sample sample) { return sample.offset >= valid_end; });
  if (state.latest && state.latest->offset >= valid_end) state.latest.reset();
  // The tables would skip new records at offsets that they have seen.
  const int64_t stored_end = std::max({state.first, rows.end, letters.end});
  if (stored_end > valid_end || letters.era > state.era) {
    state.era = std::max(state.era, letters.era) + 1;
    state.reread_end = std::max(state.reread_end, stored_end);
    state.first = state.next;
  }
  return state;
}

}  // namespace strom::ingest::topic
