// The lake's part of a backup copy: one snapshot of a lake table, as immutable files and one description.
// model/lake_rebase.h turns the two into a lake table again. Calls block; any thread except a loop, and one
// at a time per table. Format: docs/formats/lake-copies.md.
#pragma once

#include "lake/table_copies.h"
#include "model/lake_table_node.h"
#include "tier/warehouse.h"

namespace strom::tier {

// Protects the latest snapshot of `node` from expiry, and returns its description: the metadata whose file
// names can repeat. A node without snapshots describes the empty table. A table has
// one such pin, which replaces that of a killed run, and lapses after lake::kCopyPinTime unless the call is
// repeated. kLakeSnapshotNotExist if the lake table lacks the snapshot; read the node again, since a later
// one may be registered by now. kTableNotExist.
Result<std::string> pin_for_copy(const Warehouse& warehouse, const model::TableInfo& table,
                                 const model::LakeTableNode& node);

// Visits each file that the description needs, once. A path always has the same content.
Status visit_copy_files(const Warehouse& warehouse, const model::TableInfo& table,
                        std::string_view description, const lake::CopyVisitor& visit);

// Succeeds if there is no pin, or no lake table.
Status unpin_after_copy(const Warehouse& warehouse, const model::TableInfo& table);

}  // namespace strom::tier
