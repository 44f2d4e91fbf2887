// Refill: how far the servers have carried out a table's latest INSERT OVERWRITE, TRUNCATE or undo of one. It
// is part of the table's node, so leaders, readers, tiering workers and a restore all get it with the table.
// Values, any thread. Format: docs/formats/nodes.md. Rationale: docs/decisions/0121-refills.md. Fluss has no
// counterpart.
//     done --decision--> decided --cut--> copying --fsync--> filled --lake commit--> done
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "model/partition.h"
#include "model/properties.h"
#include "model/source_position.h"
#include "model/table_bucket.h"

namespace strom::model {

using ReplacementId = StrongId<struct ReplacementIdTag, int64_t>;

namespace feature {
// A table may be in the middle of a refill, or be a successor. An older server would show half of the rows.
inline constexpr std::string_view kRefills = "refills";
}  // namespace feature

// The batches of a refill have this source, and kRefillWriter in place of a mirror's number. The positions of
// a table's refill number N start at N times kRefillPositions.
inline constexpr SourceId kRefillSource = kMaxSourceId;
inline constexpr uint64_t kRefillWriter = UINT64_MAX;
inline constexpr int64_t kRefillPositions = int64_t{1} << 40;
inline constexpr int64_t kMaxRefills = (INT64_MAX / kRefillPositions) - 1;

inline constexpr size_t kMaxRefillPeriods = 16;
// A tiering round's error has this text if the undo can never restore the lake.
inline constexpr std::string_view kUndoneSnapshotIsGone =
    "the lake no longer has the snapshot with the old rows";

// The rows that a statement replaces.
struct RefillScope {
  PartitionSpec partitions = {};  // It is empty for the whole table.
  bool swaps_partitions = false;  // They get new IDs. Otherwise the buckets stay.

  // `name` is empty for a table without partitions.
  bool covers(const std::vector<std::string>& partition_keys, std::string_view name) const;
  friend bool operator==(const RefillScope&, const RefillScope&) = default;
};

struct Refill {
  enum class Step : uint8_t {
    kDone,
    kDecided,  // Only partitions may have been exchanged so far.
    kCopying,
    kLost,    // The source of the rows is gone, and so is the way back.
    kFilled,  // The buckets have the new rows, and the lake does not yet.
  };
  // What the one commit to the lake does.
  enum class LakeStep : uint8_t {
    kNone,
    kChanges,  // It tiers the whole changelog.
    kRewrite,  // It removes the scope's rows, and tiers those of the servers.
    kRestore,  // The same, but on top of the scope's rows in the snapshot of the undone replacement.
  };

  int64_t count = 0;  // of the table's decisions
  Step step = Step::kDone;
  Timestamp time = kNoTimestamp;  // of the last step; it always rises
  ReplacementId id = {};
  RefillScope scope = {};
  // The new rows are those of a successor, the old ones of another replacement, or none.
  std::optional<TableId> successor = std::nullopt;
  int64_t successor_records = 0;  // the sum of its logs' end offsets
  std::optional<ReplacementId> undoes = std::nullopt;
  bool cancels = false;                  // The undone replacement was unfinished.
  PartitionId first_new_partition = {};  // Partitions with lower IDs were created before the decision.
  LakeStep lake = LakeStep::kNone;       // It is known from the cut on, and for an undo from its decision.
  bool is_exclusive = false;             // No other writer may come between the refill's batches.
  bool is_abandoned = false;             // No client waits for it.
  Timestamp swapped = kNoTimestamp;      // when any refill of the table has last replaced partitions
  std::optional<Timestamp> held_since = std::nullopt;   // An undo needs the records from this time on,
  std::optional<int64_t> held_snapshot = std::nullopt;  // and the lake's snapshots from this one on.
  // These two are for an ALTER that has shortened the TTL, and need no refill.
  std::optional<Millis> held_ttl = std::nullopt;  // An undo needs the records up to this age; 0 is unlimited.
  bool hides_expired = false;  // Readers skip expired segments. It stays, since retention takes a while.
  // These two are for a rebuild of the table (rebuild.h), and need no refill.
  bool is_rebuilt = false;  // Neither records nor partitions expire.
  int64_t seal = 0;  // Unless it is 0, leaders refuse all writes. It is new for each attempt to switch.

  // The table had neither its old rows nor its new ones from each first time until the second. The latest
  // come last.
  std::vector<std::pair<Timestamp, Timestamp>> periods = {};

  bool is_active() const { return step != Step::kDone; }
  // Returns whether the scope's buckets may have neither the old rows nor the new ones.
  bool is_filling() const;
  bool copies() const { return step == Step::kDecided || step == Step::kCopying; }
  bool copies_from(std::optional<TableId> table) const { return copies() && successor == table; }
  bool is_restoring_lake() const { return step == Step::kFilled && lake == LakeStep::kRestore; }
  // Returns whether ALTER, and the removal of the scope's partitions, must wait.
  bool holds_ddl() const {
    return step == Step::kDecided || (step != Step::kLost && (is_filling() || is_restoring_lake()));
  }
  // Returns whether leaders refuse the other writers of the scope. After the cut, appends harm no refill.
  bool fences(bool has_primary_key) const {
    return (is_exclusive || is_abandoned) && is_filling() && step != Step::kLost &&
           (has_primary_key || step == Step::kDecided);
  }
  // Retention deletes no segment that has a record from this time on.
  Timestamp retained_since(Timestamp now) const {
    if (is_active() || is_rebuilt || held_ttl == Millis(0)) return Timestamp(INT64_MIN);
    const Timestamp since = held_since.value_or(Timestamp(INT64_MAX));
    return held_ttl ? std::min(since, now - held_ttl->count()) : since;
  }

  bool is_used() const { return *this != Refill(); }
  // The text is empty unless is_used(). kUnknownServerError.
  std::string to_json() const;
  static Result<Refill> parse_json(std::string_view json);
  friend bool operator==(const Refill&, const Refill&) = default;
};

std::string_view to_string(Refill::Step step);
std::string_view to_string(Refill::LakeStep step);
Result<Refill::LakeStep> parse_lake_step(const std::string& name);  // kUnknownServerError

// Where the rows are that a refill has replaced.
struct RefillCut {
  struct Bucket {
    Offset start;
    Offset end;
    std::optional<Offset> tiered = std::nullopt;  // the first offset that `snapshot` lacks
    friend bool operator==(const Bucket&, const Bucket&) = default;
  };
  std::map<TableBucket, Bucket> buckets = {};  // Of swapped partitions, only `tiered` has a meaning.
  std::optional<int64_t> snapshot = std::nullopt;

  std::string to_json() const;
  static Result<RefillCut> parse_json(TableId table, std::string_view json);  // kUnknownServerError
  friend bool operator==(const RefillCut&, const RefillCut&) = default;
};

// A refill's successor has this custom property. If it is true, its partitions have the bucket counts of
// their namesakes.
inline constexpr std::string_view kSuccessorKeepsBucketsKey = "strom.successor.keeps-buckets";
// Returns the options of a refill's successor, which has no index, and neither tiers nor expires. With a
// lake, which gets expired rows too, it has no row TTL.
Properties successor_properties(Properties table);

std::string scope_json(const RefillScope& scope);
Result<RefillScope> parse_scope_json(std::string_view json);  // kUnknownServerError

// Returns why a table in the step kLost cannot be read, with the remedy.
Error lost_refill_error(const TablePath& table);

}  // namespace strom::model
