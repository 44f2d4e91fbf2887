// When a compacted topic's bucket needs a compaction round, and which offsets the round covers.
//
//     start        dirty start      dirty end        remote end
//       |--- base ---|--- dirty ------|--- too recent ---|--- local only ---|
//
// Pure; any thread. Format: docs/formats/compaction.md.
#pragma once

#include <optional>

#include "model/remote_log.h"
#include "model/topic_options.h"
#include "remote/retention.h"

namespace strom::remote {

struct CompactionPlan {
  model::Offset start;
  model::Offset dirty_start;
  model::Offset dirty_end;  // equal to dirty_start if the round only removes tombstones
};

// Whether the segment is the unchanged output of a round. A compacted segment that a repair has cut or found
// again is read like a dirty one, because it may belong to another round than its neighbours.
bool is_clean(const model::RemoteSegment& segment);

// Whether a tombstone that entered the base at `entered` may be removed.
bool is_tombstone_expired(model::Timestamp entered, const model::TopicOptions& topic, model::Timestamp now);

// The bytes of remote segments that no round has processed, however recent they are.
uint64_t dirty_bytes(const model::RemoteLogManifest& manifest);

// Returns nothing if no round is due. Of `retention`, only the time and the lake's end matter.
std::optional<CompactionPlan> plan_compaction(const model::RemoteLogManifest& manifest,
                                              model::Offset local_start, const model::TopicOptions& topic,
                                              const Retention& retention);

}  // namespace strom::remote
