// Schema evolution of a Paimon table. Format: docs/formats/lake-columns.md. Pure; any thread.
#pragma once

#include "lake/evolution.h"
#include "paimon/table_schema.h"

namespace strom::paimon {

lake::LakeColumns lake_columns(const TableSchema& schema);

// Changes the fields and the column map of `schema`. kInvalidTable with the reason; `schema` is then garbage.
Status evolve_schema(TableSchema& schema, const lake::Evolution& evolution, bool has_snapshots);

}  // namespace strom::paimon
