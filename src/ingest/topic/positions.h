// How offsets become source positions, and where a topic continues after a restart or a resync. Pure; any
// thread. Format: docs/formats/topic-checkpoints.md.
#pragma once

#include "ingest/topic/topic_source.h"

namespace strom::ingest::topic {

inline constexpr int64_t kMaxOffset = model::era_start(1).value - 2;

// Returns the position before the record at `offset`. That before offset -1 is for emptying the table.
inline model::SourcePoint point_before(int32_t first_source, size_t partition, int64_t era, int64_t offset) {
  return {model::SourceId(first_source + static_cast<int32_t>(partition)),
          model::era_start(era) + (offset + 1)};
}

// What a table had of one partition when its writer was opened.
struct StoredRange {
  int64_t era = 0;       // the highest of any bucket
  int64_t complete = 0;  // In the partition's own era, every row before this offset is stored,
  int64_t end = 0;       // and none from this one on.
};
// `writer` is null if the table does not exist.
StoredRange stored_range(const client::SourceWriter* writer, model::SourcePoint era_start);

// Returns the era of a partition that is added now. It is above that of any earlier topic of this name.
int64_t base_era(const TopicState& state);

// Checks that the topic still has what follows `state`, takes its marks, and adds its new partitions. Fails
// with kHistoryLost or kTableStops, and then changes nothing.
Status follow_topic(const TopicStatus& status, Mode mode, TopicState& state);

// Returns where a log table continues after a resync, which keeps its rows and accepts a gap. No record
// before `status.diverged` may be new.
PartitionState continue_partition(PartitionState state, const PartitionStatus& status, StoredRange rows,
                                  StoredRange letters);

}  // namespace strom::ingest::topic
