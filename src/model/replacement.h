// Replacement: the record of a statement that has removed rows of an existing table, and can be undone.
// Values, any thread. Format: docs/formats/nodes.md. Rationale: docs/decisions/0090-undrop.md. Fluss has no
// counterpart.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "model/ids.h"
#include "model/properties.h"
#include "model/refill.h"
#include "model/server_life.h"
#include "model/table_path.h"

namespace strom::model {

struct Replacement {
  // An undo has the kind of the replacement that it reverses.
  enum class Kind : uint8_t { kDropPartition, kAlter, kOverwrite, kTruncate };

  ReplacementId id = {};
  Kind kind = Kind::kDropPartition;
  TableId table = {};
  TablePath path = {};
  bool has_primary_key = false;
  std::optional<ReplacementId> undoes = std::nullopt;
  Timestamp time = {};
  Timestamp expires = {};
  std::vector<std::string> added = {};  // An undo drops the partitions with these names.
  Properties old_options = {};          // An undo sets these table options, and resets `new_options`.
  std::vector<std::string> new_options = {};
  std::optional<Millis> held_ttl = std::nullopt;  // Refill::held_ttl
  int64_t rows = -1;                              // that left the servers; negative if unknown
  int64_t local_bytes = -1;
  bool incomplete = false;  // An undo may lack acknowledged rows.
  // It says why a lake would no longer match the kept partitions, and is empty while it would.
  std::string lake_conflict = {};
  CoordinatorEpoch coordinator_epoch = {};
  std::map<ServerId, Incarnation> incarnations = {};  // of the tablet servers
  std::string obstacle = {};                          // Unless it is empty, it says why there is no undo.
  bool is_undone = false;  // The record stays only until the undo has read its rows.

  // The others are for an overwrite or a truncation.
  int64_t count = 0;  // Refill::count
  RefillScope scope = {};
  Refill::LakeStep lake = Refill::LakeStep::kNone;
  int64_t losses = 0;               // It changes whenever a bucket of the table accepts a loss.
  Timestamp filled = kNoTimestamp;  // It is set once the buckets have the new rows.
  std::optional<Timestamp> held_since = std::nullopt;  // The cut needs the records from this time on.
  std::vector<PartitionId> expired = {};               // These partitions of the cut have expired since.

  bool is_refill() const { return kind == Kind::kOverwrite || kind == Kind::kTruncate; }
  bool changes_options() const { return !old_options.empty() || !new_options.empty(); }
  // Returns the table's properties after an undo.
  Properties restored(Properties current) const;

  std::string to_json() const;
  static Result<Replacement> parse_json(std::string_view json);  // kUnknownServerError
  friend bool operator==(const Replacement&, const Replacement&) = default;
};

std::string_view to_string(Replacement::Kind kind);
// The kind of a switch, whose record is the entry of the dropped table.
inline constexpr std::string_view kSwitchKind = "replace";

namespace node_paths {
// The kept partitions are children of this node, as those of a table are of its node.
std::string replacement(ReplacementId id);
std::string replacement_cut(ReplacementId id);
std::string kept_partition(ReplacementId id, std::string_view name);
}  // namespace node_paths

}  // namespace strom::model
