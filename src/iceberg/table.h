// The LakeTable of Iceberg tables. See columnar/lake_table.h for threads and errors.
#pragma once

#include <memory>

#include "columnar/lake_table.h"
#include "iceberg/metastore.h"

namespace strom::iceberg {

// kTableNotExist. The references outlive the table.
Result<std::unique_ptr<columnar::LakeTable>> open_lake_table(Metastore& metastore, lake::Store& store,
                                                             const model::TableInfo& table);
// See columnar::Catalog::open_for_queries().
std::unique_ptr<columnar::LakeTable> open_query_table(Metastore& metastore, lake::Store& store,
                                                      const model::TableInfo& table);

}  // namespace strom::iceberg
