// Plans the reading of a snapshot. One thread at a time; the splits can be opened on any thread.
#pragma once

#include "columnar/lake_table.h"
#include "paimon/table_directory.h"

namespace strom::paimon {

// See columnar::LakeTable::plan().
Result<std::vector<columnar::Split>> plan_scan(const std::shared_ptr<TableDirectory>& directory,
                                               const model::TableInfo& table, int64_t snapshot_id,
                                               const std::vector<columnar::ColumnRange>& ranges);

}  // namespace strom::paimon
