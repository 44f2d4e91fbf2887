// The offset ranges of a bucket, and the one rule that decides which segments each tier keeps (INV-7).
//
//     start          local start      remote end    high watermark
//       |--- remote only ---|--- both ---|--- local only ---|
//
// Pure; any thread. Upstream counterparts: the retention code of LogTablet and RemoteLogTablet.
#pragma once

#include <algorithm>
#include <span>

#include "log/log.h"
#include "model/remote_log.h"

namespace strom::remote {

// Where each tier starts. An older tier counts only as far as it adjoins the next without a gap.
struct LogRanges {
  model::Offset start;        // the earliest readable offset
  model::Offset local_start;  // offsets in [start, local_start) are read from remote storage

  static LogRanges of(const model::RemoteLogManifest& remote, model::Offset local_start) {
    return {remote.contiguous_start(local_start), local_start};
  }
};

// How the records age that a mirror has written. Format: docs/formats/mirrored-topics.md.
struct MirroredAges {
  model::Offset end{0};                                // after the last of them
  model::Timestamp last_commit = model::kNoTimestamp;  // of that one
  bool by_arrival = false;                             // rather than by their timestamps alone
  Millis slack{0};  // A segment counts as this much younger, but not as younger than `last_commit`.
};

struct Retention {
  Millis ttl{0};               // table.log.ttl; 0: unlimited
  Millis local_ttl{0};         // table.log.local-ttl, or the former if unset
  int32_t local_segments = 1;  // table.log.tiered.local-segments, the active one included
  model::Timestamp now;
  // No tier deletes from here on: the high watermark, or the oldest KV snapshot's offset if that is lower.
  model::Offset keep_from;
  bool tiered = false;  // whether this server uploads segments
  // Rows from here on do not expire, because the lake or an ingest pipeline still needs them.
  model::Offset lake_end{INT64_MAX};
  // Rows before this offset expire whatever their age: the lake has had them for long enough, they exceed a
  // topic's size limit, or DeleteRecords has deleted them.
  model::Offset released{0};
  // Of a compacted topic. Earlier offsets are read from the base, so their local segments are surplus.
  model::Offset base_end{0};
  // The source of a mirror has the records from here on, so they do not expire. They may be compacted.
  model::Offset source_start{INT64_MAX};
  bool keeps_tombstones = false;  // because that source may still have them
  MirroredAges mirrored = {};
  model::Timestamp held_since{INT64_MAX};  // An undo needs the records from this time on.

  // Whether rows up to this timestamp have exceeded the TTL.
  bool is_expired(model::Timestamp max_timestamp) const;
  // Whether a segment may leave the table, by its age and by what the lake and a mirror's source have.
  bool may_drop(model::Offset end, model::Timestamp max_timestamp) const {
    return end <= std::min(lake_end, source_start) && max_timestamp < held_since &&
           (end <= released || is_expired(max_timestamp));
  }
  // A topic's segment also stays until its records' own timestamps have expired, as in Kafka.
  model::Timestamp aged_from(const log::SegmentInfo& segment) const;
  model::Timestamp aged_from(const model::RemoteSegment& segment) const;
  // Whether rows have exceeded the local TTL.
  bool is_locally_expired(model::Timestamp max_timestamp) const;

  // The offset before which local segments may be deleted. Segments that end at or before `copied_end` have a
  // verified remote copy; all others stay until they expire.
  model::Offset local_bound(std::span<const log::SegmentInfo> segments, model::Offset copied_end) const;
  // How many of the oldest remote segments may be deleted.
  size_t expired_count(const model::RemoteLogManifest& manifest) const;
};

// Returns the end of the newest segment that is followed by at least `bytes`, or 0 if there is none. A remote
// segment counts only if it is entirely before the local log. `remote` may be null or stale, which can only
// lower the result.
model::Offset size_bound(std::span<const log::SegmentInfo> local, const model::RemoteLogManifest* remote,
                         uint64_t bytes);

// Returns the start of the newest segments that together fit into one of `segment_bytes`, which would still
// be active had nothing closed them early. They include the last record. `remote` may be null or stale, which
// can only lower the result.
model::Offset tail_start(std::span<const log::SegmentInfo> local, const model::RemoteLogManifest* remote,
                         uint64_t segment_bytes);

}  // namespace strom::remote
