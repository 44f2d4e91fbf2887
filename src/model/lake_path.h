// The name of a table in its lake catalog. Pure; any thread. Described in docs/reference/lakehouse.md.
// Upstream counterpart: utils/LakeTableUtil.
#pragma once

#include "model/properties.h"
#include "model/table_path.h"

namespace strom::model {

inline constexpr std::string_view kLakeDatabaseNameKey = "table.datalake.database-name";
inline constexpr std::string_view kLakeTableNameKey = "table.datalake.table-name";

// `table`, unless its properties give other names.
inline TablePath lake_path(TablePath table, const Properties& properties) {
  if (const std::string* name = properties.find(kLakeDatabaseNameKey)) table.database = *name;
  if (const std::string* name = properties.find(kLakeTableNameKey)) table.table = *name;
  return table;
}

}  // namespace strom::model
