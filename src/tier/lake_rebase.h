// Carries out a model::LakeRebase. Blocks; any thread except a loop. Format: docs/formats/lake-copies.md.
#pragma once

#include "model/lake_rebase.h"
#include "tier/warehouse.h"

namespace strom::tier {

// `options` are the restored cluster's, as for open_warehouse().
Result<model::LakeRebased> rebase_lake_table(async::Runtime& runtime, const model::Properties& options,
                                             const model::LakeRebase& request);

}  // namespace strom::tier
