// The batches that a mirror has written to a topic's log: their admission, and what the log remembers of them
// in its source positions. Pure; any thread. Format: docs/formats/mirrored-topics.md. Fluss has no
// counterpart.
#pragma once

#include "base/bytes.h"
#include "log/source_state.h"

namespace strom::replica {

// It outlasts the promotion. All members have their defaults in a log without a mirror's batch.
struct MirroredRange {
  model::Offset end{0};        // after the last mirrored batch
  model::Offset holes_end{0};  // after the last one that has fewer records than offsets
  model::Timestamp last_commit = model::kNoTimestamp;
  bool ages_by_arrival = false;  // see client::TopicWriterOptions

  // Requires the sources of a topic.
  static MirroredRange of(const log::SourceState& sources);
};

struct MirrorBatch {
  Slice stored;
  model::SourcePosition follows;  // for log::AppendOptions
  int32_t holes = 0;              // offsets without a record
};

struct MirrorTarget {
  const log::SourceState& sources;
  model::Offset next;   // of the log
  model::Offset start;  // from table.kafka.start-offsets
};

// Checks what a mirror has sent as its batch at `base` (rpc/messages/mirror_batch.h), and overwrites its
// beginning with the stored header. It decompresses nothing. kOutOfOrderSequence unless the log ends at
// `base`, and not with a client's records. kCorruptRecord.
Result<MirrorBatch> accept_mirror_batch(const Slice& sent, model::Offset base, const MirrorTarget& target);

// Returns a batch without records that covers as much as it can of the offsets before `target.start`.
MirrorBatch start_offset_filler(const MirrorTarget& target);

}  // namespace strom::replica
