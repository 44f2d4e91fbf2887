// What becomes of the lake tables of dropped tables. Only a lake table with the table's owner stamp is moved
// or deleted, or an empty one without a stamp, which is taken for that of the latest drop (LAKE-16). Calls
// block, and a repeated call completes an interrupted one. Written down in docs/formats/lake-children.md.
#pragma once

#include "columnar/dropped_tables.h"
#include "columnar/lake_table.h"
#include "model/dropped_lake.h"

namespace strom::tier {

// Returns the name of a table's lake table while it is moved away or staged. Another cluster may share the
// warehouse, and give a table the same ID.
columnar::DroppedName hidden_name(model::TablePath lake_path, model::TableId id, model::Timestamp created);

// Fails unless the name can be vacated, and a staged table of this descriptor can then take it.
// kUnsupportedVersion if the catalog cannot stage tables.
Status check_lake_switch(columnar::Catalog& catalog, const model::DroppedLakes& dropped,
                         const model::TableDescriptor& descriptor);
// Moves a dropped table's lake table out of the way of a new one. Returns the location for the new one if the
// catalog's choice could be a dropped table's directory, and otherwise an empty string.
Result<std::string> vacate_lake_name(columnar::Catalog& catalog, const model::DroppedLakes& dropped,
                                     std::string_view unique);
// `table` is one of `dropped.tables`. kLakeTableAlreadyExist if another lake table has its name.
Status move_lake_table_back(columnar::Catalog& catalog, const model::DroppedLakes& dropped,
                            model::TableId table);
// `table` is one of `dropped.tables`. It does nothing unless that has a staged lake table with a snapshot.
Status publish_lake_table(columnar::Catalog& catalog, const model::DroppedLakes& dropped,
                          model::TableId table);
// Deletes the lake table if it has neither an owner nor a snapshot.
Status purge_blank_lake_table(columnar::Catalog& catalog, const model::TablePath& path);
Result<model::DroppedLakeOutcome> purge_lake_table(columnar::Catalog& catalog,
                                                   const model::DroppedLakes& dropped, model::TableId table);
// Deletes the lake table if this cluster wrote it for a table that neither exists nor is in `dropped.tables`,
// and that has the given ID, if there is one.
Result<model::DroppedLakeOutcome> purge_orphan_lake_table(columnar::Catalog& catalog,
                                                          const model::DroppedLakes& dropped,
                                                          std::optional<model::TableId> table);

// Returns the sentences that tell how to get past the lake table that keeps `table` from being created.
std::string existing_lake_table_advice(columnar::Catalog& catalog, const model::DroppedLakes& dropped,
                                       const model::TablePath& table);

}  // namespace strom::tier
