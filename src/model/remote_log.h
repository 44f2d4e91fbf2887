// The documents of a bucket's remote log: the manifest lists its segments, and the metadata node names the
// committed manifest. Values, any thread. Format: docs/formats/remote-log.md. Upstream counterparts:
// remote/{RemoteLogManifest,RemoteLogSegment}, zk/data/RemoteLogManifestHandle.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "model/table_bucket.h"
#include "model/table_path.h"

namespace strom::model {

// What a manifest records about a segment that compaction wrote. Format: docs/formats/compaction.md.
struct CompactedSegment {
  std::optional<int64_t> records = std::nullopt;  // in the file; absent: unknown
  Timestamp oldest_tombstone = kNoTimestamp;      // when the first of its tombstones entered the base
  friend bool operator==(const CompactedSegment&, const CompactedSegment&) = default;
};

// What a manifest records about the Kafka transactions in a segment's file, so that a read loads few writer
// snapshots. Format: docs/formats/transaction-log.md.
struct SegmentTransactions {
  static constexpr Offset kNone{INT64_MAX};
  Offset lowest_aborted = kNone;  // the lowest first offset of the transactions that its markers abort
  Offset oldest_open = kNone;     // the first offset of the oldest transaction that is open at its end
  bool is_unknown = false;        // The manifest was rebuilt, so the two offsets mean nothing.
  friend bool operator==(const SegmentTransactions&, const SegmentTransactions&) = default;
};

// Replicas roll at different offsets, so files may overlap after a failover. Logical ranges never do.
//     file A  [0 ........ 100)             logical [0, 100)
//     file B  [0 ................ 130)     logical [100, 130)
struct RemoteSegment {
  std::string id;  // the name of its directory
  Offset start;    // of the file
  Offset end;      // exclusive
  Offset logical_start;
  Offset logical_end;
  Timestamp max_timestamp;
  uint64_t bytes = 0;
  std::optional<SchemaId> min_schema = std::nullopt;  // the lowest of its batches; absent: unknown
  std::optional<CompactedSegment> compacted = std::nullopt;
  std::optional<Timestamp> max_record_time = std::nullopt;  // of a topic: no record is later; absent: unknown
  SegmentTransactions transactions = {};

  // The number of records in the logical range of a compacted segment, if it is known.
  std::optional<int64_t> compacted_records() const {
    return compacted && logical_start == start && logical_end == end ? compacted->records : std::nullopt;
  }
  friend bool operator==(const RemoteSegment&, const RemoteSegment&) = default;
};

struct RemoteLogManifest {
  // The offsets of a manifest without segments, as in Fluss.
  static constexpr Offset kNoStart{INT64_MAX};
  static constexpr Offset kNoEnd{-1};

  PhysicalTablePath path;
  TableBucket bucket;
  std::vector<RemoteSegment> segments = {};  // sorted by logical range
  Offset copied_end = kNoEnd;                // where uploads resume; at least end(), even after expiry
  std::string writers = {};                  // of a diskless bucket: the writer snapshot at `copied_end`
  // Of another bucket: the writer snapshot at `copied_end`, if it was not uploaded as a file. Earlier
  // releases drop it from their manifests, whereas they would carry `writers` on to later offsets.
  std::string inline_writers = {};
  // It is one more than that of the replaced manifest, or 0 after a rebuild or an earlier release. The bits
  // from kSeriesShift up are chosen at random when counting starts.
  int64_t generation = 0;
  static constexpr int kSeriesShift = 32;

  Offset start() const { return segments.empty() ? kNoStart : segments.front().logical_start; }
  Offset end() const { return segments.empty() ? kNoEnd : segments.back().logical_end; }
  uint64_t bytes() const;
  // The segment whose logical range contains `offset`, or null.
  const RemoteSegment* find(Offset offset) const;
  // The lowest offset from which all offsets before `offset` are in the manifest; `offset` if there is none.
  Offset contiguous_start(Offset offset) const;
  // Adds the part of `segment` that follows end(), if there is one.
  void append(RemoteSegment segment);
  // Serves the logical range of `segment` from it. The manifest must have that whole range, and no segment
  // that exceeds it on both sides.
  void replace(RemoteSegment segment);
  // The end of the last compacted segment; 0 if there is none.
  Offset base_end() const;
  // How many of the offsets from `from` on have lost their records to compaction, as far as that is known.
  int64_t removed_records(Offset from) const;

  // Whether this one proves that `other` was never committed. Committed or not, it descends from a committed
  // manifest of every earlier generation, and no commit moves the end back.
  bool disproves(const RemoteLogManifest& other) const {
    return other.generation > 0 && generation >> kSeriesShift == other.generation >> kSeriesShift &&
           generation > other.generation && copied_end < other.copied_end;
  }

  std::string to_json() const;
  // Accepts overlapping segments in any order, and omits those that others cover. kCorruptRecord.
  static Result<RemoteLogManifest> parse_json(std::string_view text);
  friend bool operator==(const RemoteLogManifest&, const RemoteLogManifest&) = default;
};

struct RemoteLogNode {
  std::string manifest_path;  // URI
  Offset end;                 // of that manifest

  std::string to_json() const;
  static Result<RemoteLogNode> parse_json(std::string_view text);  // kUnknownServerError
  friend bool operator==(const RemoteLogNode&, const RemoteLogNode&) = default;
};

}  // namespace strom::model
