// Plans the scan of a snapshot, as columnar::LakeTable::plan: one split per data file.
#pragma once

#include <vector>

#include "columnar/lake_table.h"
#include "iceberg/pruning.h"
#include "iceberg/table_handle.h"
#include "lake/row_cache.h"

namespace strom::iceberg {

// Those of the ranges that the table's statistics can answer.
std::vector<Range> to_ranges(const Layout& layout, const std::vector<columnar::ColumnRange>& ranges);

// Without `metadata`, it loads the current one.
Result<std::vector<columnar::Split>> plan_scan(TableHandle& handle, const model::TableInfo& table,
                                               int64_t snapshot,
                                               const std::vector<columnar::ColumnRange>& ranges,
                                               MetadataPtr metadata = nullptr,
                                               const lake::RowScope& scope = {});
// As columnar::LakeTable::plan_verified.
Result<std::vector<columnar::Split>> plan_verified_scan(TableHandle& handle, const model::TableInfo& table,
                                                        const Snapshot& snapshot);
// As columnar::LakeTable::plan_detached.
Result<std::vector<columnar::Split>> plan_detached_scan(TableHandle& handle, const model::TableInfo& table,
                                                        const std::string& offsets_file_name);

}  // namespace strom::iceberg
