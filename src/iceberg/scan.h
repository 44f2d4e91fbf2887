// Plans the scan of a snapshot, as columnar::LakeTable::plan: one split per data file.
#pragma once

#include <vector>

#include "columnar/lake_table.h"
#include "iceberg/table_handle.h"

namespace strom::iceberg {

Result<std::vector<columnar::Split>> plan_scan(TableHandle& handle, const model::TableInfo& table,
                                               int64_t snapshot,
                                               const std::vector<columnar::ColumnRange>& ranges);

}  // namespace strom::iceberg
