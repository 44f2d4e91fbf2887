// What a lake table shows to model::judge_lineage(). Blocks; any thread except a loop.
#pragma once

#include <memory>

#include "columnar/lake_table.h"
#include "model/lake_lineage.h"

namespace strom::tier {

// As of the table's last refresh().
model::LakeSighting sighting_of(columnar::LakeTable& lake);

// What a table shows whose lake table does not exist.
model::LakeSighting missing_table_sighting(const model::TableInfo& table);

struct SightedTable {
  std::unique_ptr<columnar::LakeTable> lake;  // null if the catalog has no such table
  model::LakeSighting seen;
  bool lacks_files = false;  // `seen.damage` is about files, not columns
};

// Opens the lake table. With `files`, it also checks that the files with the tiered rows exist.
Result<SightedTable> sight_table(columnar::Catalog& catalog, const model::TableInfo& table, bool files);

// The splits of the registered snapshot, which is identified by its content. kLakeSnapshotNotExist.
Result<std::vector<columnar::Split>> plan_registered(columnar::LakeTable& lake,
                                                     const model::LakeRecord& record,
                                                     const std::vector<columnar::ColumnRange>& ranges);

// The lake table's schema as the table has committed it.
lake::Evolution evolution_of(const model::TableInfo& table, lake::Evolution::Mode mode,
                             std::string owner = {});

}  // namespace strom::tier
