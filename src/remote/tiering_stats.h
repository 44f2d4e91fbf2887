// TieringStats: the state of one bucket's remote log, for metrics and health. Values, any thread. Get them on
// the bucket's shard, without I/O:
//     replica.tiers().stats(replica.retention(now), replica.high_watermark())
// Ranges, sizes and the backlog are current only on the leader. Upstream counterpart: the remote log metrics
// of TableMetricGroup and BucketMetricGroup.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "async/event_loop.h"
#include "base/result.h"
#include "model/ids.h"
#include "remote/upload_backoff.h"

namespace strom::remote {

// What tiering rounds record. Totals count from when this server opened the replica.
struct TieringActivity {
  uint64_t uploaded_bytes = 0;  // segments, indexes and writer snapshots
  uint64_t uploaded_segments = 0;
  async::Duration upload_time{0};  // of those segments together
  uint64_t errors = 0;             // failed rounds
  std::string last_error;          // of the last round; empty if it succeeded
  Cause last_cause = Cause::kNone;
  // Why the last round failed; at most one is set.
  bool unshared = false;          // another server cannot see the bucket's remote directory
  bool failing = false;           // any other reason, such as an outage of the store
  std::string compaction_error;   // of the last compaction round; empty if it succeeded
  bool may_have_orphans = false;  // a compaction round or a deletion has failed since the last cleanup
  // No merge starts before this time. It is unset until this server first leads the bucket.
  std::optional<async::Instant> merges_from;
  // The IDs of segments whose batches a merge has rejected. Later merges go around them.
  std::set<std::string> unmergeable;
  UploadBackoff backoff;
};

struct TieringStats : TieringActivity {
  bool enabled = false;  // whether this server uploads segments
  // Closed segments below the high watermark that have no remote copy yet.
  uint64_t backlog_bytes = 0;
  uint64_t backlog_segments = 0;
  // Unset while the remote log is empty or its manifest has not been loaded.
  std::optional<model::Offset> remote_start;
  std::optional<model::Offset> remote_end;
  uint64_t remote_bytes = 0;
  int64_t removed_records = 0;  // the readable offsets whose records compaction has removed
};

}  // namespace strom::remote
