// Decides which rows a removal takes out of a lake table (LAKE-13, LAKE-14). Blocks; any thread except a
// loop.
#pragma once

#include "client/connection.h"
#include "columnar/row_removal.h"
#include "model/lake_removal.h"
#include "model/lake_snapshot.h"

namespace strom::tier {

// `lake` is refreshed, and has a current snapshot, which ends at `tiered`. `keep_going` is called for each
// batch.
Result<columnar::PendingRemoval> remove_lake_rows(client::Connection& connection,
                                                  const model::TableInfo& table, columnar::LakeTable& lake,
                                                  const model::RemovalOrder& order,
                                                  const model::LakeOffsets& tiered,
                                                  const std::function<Status()>& keep_going);

}  // namespace strom::tier
