// DroppedLakes: the dropped tables whose lake tables have one name in the catalog, as the coordinator
// describes them to `strom-lake`. Values, any thread. Written down in docs/formats/lake-children.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/ids.h"
#include "model/table_options.h"
#include "model/table_path.h"

namespace strom::model {

struct DroppedLakes {
  struct Table {
    TableId id;
    Timestamp created;
    std::string refusal = {};  // why its lake table may be neither moved nor purged, if that is so
  };

  TablePath path = {};  // in the lake catalog
  LakeFormat format = LakeFormat::kPaimon;
  std::string cluster = {};
  std::string remote_root = {};    // of this cluster; its offsets files are below it
  std::vector<Table> tables = {};  // the latest drop last
  bool is_in_use = false;          // An existing table has, or has had, a lake table of this name.
};

enum class DroppedLakeAction : uint8_t {
  kMoveBack,
  kPurge,
  kPurgeOrphan,  // of a table that this cluster has dropped without an entry
  kVacate,       // moves it out of the way of a restored table
  kPublish,      // gives the staged lake table of an existing table its name
};

struct DroppedLakeOutcome {
  std::optional<TableId> orphan = std::nullopt;  // the one that was purged
  bool is_unstamped = false;  // A purge has left a lake table with rows, since it names no owner.
  std::string location = {};  // kVacate: for the new lake table, unless the catalog can choose one
};

}  // namespace strom::model
