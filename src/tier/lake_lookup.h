// Finds keys in one bucket of one partition of a lake table, for the historical partition. Blocks.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "columnar/lake_table.h"
#include "model/lake_table_node.h"

namespace strom::tier {

struct KeyLookup {
  std::string partition;  // its name
  int32_t bucket = 0;
  model::LakeTableNode registered = {};
  std::vector<Buffer> keys = {};  // as clients encode them
};

// A format::KvValue in the schema of `table` for each key that the newest tiering snapshot has. kInvalidTable
// unless that snapshot is the registered one or a later one, or if the partition has another bucket count.
Result<std::vector<std::optional<Buffer>>> look_up_in_lake(columnar::LakeTable& lake,
                                                           const model::TableInfo& table,
                                                           const KeyLookup& lookup);

}  // namespace strom::tier
