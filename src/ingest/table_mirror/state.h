// What the checkpoint of a table mirror holds. Values only; any thread. Format:
// docs/formats/table-mirror-checkpoints.md.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "model/lake_table_node.h"
#include "model/mirror_promotion.h"

namespace strom::ingest::table_mirror {

inline constexpr int32_t kUnknownLossEpoch = -2;

// One bucket of the source. All offsets are the source's.
struct BucketState {
  int64_t next = 0;  // The target has all changes below it.
  // The end and the commit time of the furthest batch that was read, or 0. While the source has this batch,
  // it has not used its offsets again.
  int64_t seen = 0;
  int64_t seen_time = 0;
  int64_t consistent = 0;  // The first copy is complete when `next` is here.
  int32_t loss_epoch = kUnknownLossEpoch;
  bool needs_copy = false;  // Its rows must be copied before its changelog is read from `next` on.
  friend bool operator==(const BucketState&, const BucketState&) = default;
};

struct PartitionState {
  int64_t id = -1;             // in the source; -1 for a table without partitions
  std::string positions = {};  // the last client::SourceWriter::checkpoint()
  std::vector<BucketState> buckets = {};
  friend bool operator==(const PartitionState&, const PartitionState&) = default;
};

// How far a rebuild has copied its table's lake snapshot.
struct LakeProgress {
  enum class Step : uint8_t { kNone, kCopying, kDone };
  Step step = Step::kNone;
  int64_t snapshot = 0;
  int64_t rows = 0;                             // an estimate
  size_t part = 0;                              // The target has fsynced the parts before this one,
  int64_t position = 0;                         // which have this many rows.
  std::map<std::string, int64_t> offsets = {};  // of the snapshot, by model::shard_name()
  friend bool operator==(const LakeProgress&, const LakeProgress&) = default;
};

struct TableState {
  std::string target;  // DATABASE.TABLE
  int64_t resync = 0;  // the revision of the last resync that has begun
  // The IDs are -1 until they are known. Another cluster can reuse an ID, but hardly with its creation time.
  int64_t source_id = -1;
  int64_t source_created = 0;
  int64_t target_id = -1;
  // The target's schema with this ID has the columns of the source's schema with that one.
  int32_t target_schema = 0;
  int32_t source_schema = 0;
  std::string truncations = {};     // the source's table.kafka.start-offsets when the copy began
  model::DeletedRows deleted = {};  // by the source, and gone from its logs when the copy began
  // The CRC-32C of each property that the target last got from its source or from --set.
  std::map<std::string, uint32_t> properties = {};
  bool listed = false;  // All partitions that the source had at the start are in `partitions`.
  int64_t copied_rows = 0;
  int64_t estimated_rows = 0;
  std::string broken = {};  // why only a resync helps
  std::vector<model::ShardRange> gaps = {};
  std::map<std::string, PartitionState> partitions = {};  // by name; "" for a table without partitions
  LakeProgress lake = {};
  friend bool operator==(const TableState&, const TableState&) = default;
};

// By the source table's DATABASE.TABLE.
using TableStates = std::map<std::string, TableState>;

std::string states_to_json(const TableStates& states);
// The empty text has no tables. Fails with kInvalidConfig.
Result<TableStates> parse_states(std::string_view text);

}  // namespace strom::ingest::table_mirror
