// Schema evolution of a Paimon table. Format: docs/formats/lake-columns.md. One thread at a time.
#pragma once

#include "lake/evolution.h"
#include "paimon/lake_fields.h"
#include "paimon/table_directory.h"

namespace strom::paimon {

// The columns of `schema`. Reads the newest tiering snapshot only if the column map of `table` needs it.
Result<lake::LakeColumns> load_lake_columns(TableDirectory& directory, const TableSchema& schema,
                                            const model::TableInfo& table);

// Changes the fields and the column map of `schema`. kInvalidTable with the reason; `schema` is then garbage.
Status evolve_schema(TableDirectory& directory, TableSchema& schema, const lake::Evolution& evolution,
                     bool has_snapshots);

}  // namespace strom::paimon
