// The promotion of a mirror's targets: what a user asks for, what the coordinator asks of the worker, and
// what it records. A target is named DATABASE.TABLE. Values only; any thread. Format:
// docs/formats/pipelines.md. Fluss has no counterpart.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "model/ids.h"
#include "model/node_paths.h"

namespace strom::model {

// The parent of one node per pipeline name, which has one Promotion per target as its children.
inline constexpr std::string_view kPromotionsNode = node_paths::kPromotions;

// Sorts "2" before "10".
struct ShorterFirst {
  bool operator()(const std::string& a, const std::string& b) const {
    return a.size() != b.size() ? a.size() < b.size() : a < b;
  }
};
// Offsets in the source, by shard_name().
using ShardOffsets = std::map<std::string, int64_t, ShorterFirst>;
// Names one log of the source: "3" for a topic's partition or a table's bucket, and "2026-01-01/3" for a
// bucket of a table's partition.
std::string shard_name(int32_t bucket, std::string_view partition = {});

// The offsets from `from` up to, but not including, `to`.
struct ShardRange {
  std::string shard;
  int64_t from = 0;
  int64_t to = 0;
  friend bool operator==(const ShardRange&, const ShardRange&) = default;
};
// Returns "partition 3" for a topic, and "bucket 3" or "bucket 2026-01-01/3" for a table.
std::string shard_text(std::string_view shard, bool topic);
// Returns text such as "partition 0 offsets 17-19, partition 2 offset 5", for the first few ranges.
std::string ranges_text(const std::vector<ShardRange>& ranges, bool topic);

// How far a target was behind when its source last responded.
struct KnownLag {
  int64_t records = 0;
  Timestamp time = {};
  friend bool operator==(const KnownLag&, const KnownLag&) = default;
};

// The member `mirror` of a PipelineCheckpoint, which the coordinator fills from the last report.
struct MirrorLags {
  std::map<std::string, KnownLag> targets = {};
  friend bool operator==(const MirrorLags&, const MirrorLags&) = default;
};

// The coordinator stores it in the commit that removes table.mirror.
struct Promotion {
  Timestamp time = {};
  TableId table_id = {};
  bool forced = false;
  // The target has everything of the source below these offsets. A forced promotion of a table has none,
  // since only the source positions in its buckets tell.
  ShardOffsets final_offsets = {};
  std::optional<KnownLag> lag = {};  // only if it was forced
  // What the source has past the final offsets, as far as a worker has seen it and no user has accepted it.
  std::vector<ShardRange> late = {};
  ShardOffsets accepted = {};  // Late records below these offsets are no longer reported.
  // What a table's target kept and its source did not, from the last report before the promotion.
  std::vector<std::string> notes = {};

  std::string to_json() const;
  static Result<Promotion> parse_json(std::string_view text);
  friend bool operator==(const Promotion&, const Promotion&) = default;
};

// What the worker of a mirror must know. A target leaves `requests` and enters `promoted` in one version.
struct MirrorOrders {
  int64_t version = 0;
  std::map<std::string, int64_t> requests = {};    // the number of each open request for a promotion
  std::map<std::string, Promotion> promoted = {};  // without their late records and notes

  std::string to_json() const;
  static Result<MirrorOrders> parse_json(std::string_view text);
  std::vector<std::string> groups = {};  // the consumer groups that recent syncs have named
  friend bool operator==(const MirrorOrders&, const MirrorOrders&) = default;
};

}  // namespace strom::model
