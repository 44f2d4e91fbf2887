// Converts between the fields of Paimon's schema files and lake::LakeField. Pure; any thread.
#pragma once

#include "lake/column_map.h"
#include "paimon/table_schema.h"

namespace strom::paimon {

lake::LakeField to_lake_field(const Field& field);
// `field` is made of the fields of lake_columns() and of what it describes.
Field from_lake_field(const lake::LakeField& field);

// Without the fields of a tiering snapshot.
lake::LakeColumns lake_columns(const TableSchema& schema);

}  // namespace strom::paimon
