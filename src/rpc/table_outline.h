// Table outlines: what LIST_TABLES returns of each table on request, for SQL catalogs. Pure; any thread.
// Format: docs/formats/rpc.md. Fluss has no counterpart.
#pragma once

#include "model/table_info.h"
#include "rpc/proto/table.pb.h"

namespace strom::rpc {

proto::PbTableOutline outline_of_table(const model::TableInfo& table, bool with_columns);

// The type lacks nullability and the members of maps and rows. One that this version does not know is a ROW.
model::DataType outlined_type(const proto::PbColumnOutline& column);

}  // namespace strom::rpc
