// Plans the reading of a snapshot. One thread at a time; the splits can be opened on any thread.
#pragma once

#include "columnar/lake_table.h"
#include "paimon/table_directory.h"

namespace strom::paimon {

// Returns those of a bucket's files that may have a record within the ranges, whether or not it is current.
Result<DataFiles> files_within(const std::shared_ptr<TableDirectory>& directory, const TableSchemaPtr& schema,
                               const DataFiles& files, const std::vector<columnar::ColumnRange>& ranges);
// See columnar::LakeTable::plan(). Without `schema`, it reads the latest one.
Result<std::vector<columnar::Split>> plan_scan(const std::shared_ptr<TableDirectory>& directory,
                                               const model::TableInfo& table, const Snapshot& snapshot,
                                               const std::vector<columnar::ColumnRange>& ranges,
                                               TableSchemaPtr schema = nullptr);
// See columnar::LakeTable::plan_verified().
Result<std::vector<columnar::Split>> plan_verified_scan(const std::shared_ptr<TableDirectory>& directory,
                                                        const model::TableInfo& table,
                                                        const Snapshot& snapshot);
// See columnar::LakeTable::plan_detached().
Result<std::vector<columnar::Split>> plan_detached_scan(const std::shared_ptr<TableDirectory>& directory,
                                                        const model::TableInfo& table,
                                                        const std::string& offsets_file_name);

}  // namespace strom::paimon
