// DroppedTable: the entry of a table that was dropped, but whose data or lake table still exists. Values, any
// thread. Format: docs/formats/nodes.md. Rationale: docs/decisions/0090-undrop.md. Fluss has no counterpart.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "model/ids.h"
#include "model/node_paths.h"
#include "model/refill.h"
#include "model/server_life.h"
#include "model/table_path.h"

namespace strom::model {

struct DroppedTable {
  // The switch that has given its name to another table.
  struct Replaced {
    ReplacementId id;
    TableId successor;
    std::optional<ReplacementId> undoes = std::nullopt;
    int64_t rows = -1;  // negative if unknown
    friend bool operator==(const Replaced&, const Replaced&) = default;
  };

  TableId id = {};
  TablePath path = {};
  Timestamp dropped = {};
  Timestamp expires = {};
  Timestamp protected_until = kNoTimestamp;  // Until then it does not expire, even on a full disk.
  bool expired = false;                      // Its data is deleted, and only the lake table is left.
  bool incomplete = false;                   // An undrop may lack acknowledged rows.
  bool has_lake = false;
  bool shares_lake = false;  // See LakeTableNode::is_shared.
  int64_t local_bytes = -1;  // of all replicas at the drop; negative if unknown
  int64_t remote_bytes = -1;
  CoordinatorEpoch coordinator_epoch = {};
  std::map<ServerId, Incarnation> incarnations = {};  // of the tablet servers at the drop
  std::optional<Replaced> replaced = std::nullopt;    // Its lake table then expires too.
  bool is_next = false;                               // A switch has decided that it gets the name.

  Timestamp deadline() const { return expires < protected_until ? protected_until : expires; }

  std::string to_json() const;
  static Result<DroppedTable> parse_json(std::string_view json);  // kUnknownServerError
  friend bool operator==(const DroppedTable&, const DroppedTable&) = default;
};

// The coordinator epochs that have all preserved dropped tables, or kept partitions. An older release deletes
// their replicas, and a restore their assignments, so an entry from before `first` cannot be trusted.
struct KeepingEpochs {
  CoordinatorEpoch first = {};
  CoordinatorEpoch last = {};

  // Returns the range once `epoch` is active.
  KeepingEpochs continued_by(CoordinatorEpoch epoch) const {
    return {last.value == epoch.value - 1 ? first : epoch, epoch};
  }

  std::string to_json() const;
  static Result<KeepingEpochs> parse_json(std::string_view json);  // kUnknownServerError
  friend bool operator==(const KeepingEpochs&, const KeepingEpochs&) = default;
};

namespace node_paths {
// The document of kDroppedTables is KeepingEpochs.
std::string dropped_entry(TableId id);
std::string dropped_database(TableId id);
// The copy of the table's node, with its schemas, partitions and counters below it.
std::string dropped_table(TableId id);
}  // namespace node_paths

}  // namespace strom::model
