// The column changes of an ALTER_TABLE request as model values. Pure; any thread.
#pragma once

#include "model/column_changes.h"
#include "rpc/proto/table.pb.h"

namespace strom::server {

// kInvalidTable for an invalid type, kInvalidAlterTable for an invalid position.
Result<model::ColumnChanges> column_changes(const proto::AlterTableRequest& request);

}  // namespace strom::server
