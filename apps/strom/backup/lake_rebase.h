// Runs `strom-lake rebase` for a restore, since this executable does not load the lake formats. Blocks; any
// thread except a loop. The messages are described in docs/formats/lake-children.md.
#pragma once

#include "base/options.h"
#include "model/lake_rebase.h"

namespace strom::app {

// `options` are those of the restored cluster's servers, and `remote_root` is their absolute remote.data.dir.
// Call it for tables with a Paimon or Iceberg lake table, whether or not their lake is enabled.
Result<model::LakeRebased> rebase_lake_table(const Options& options, const std::string& remote_root,
                                             const model::LakeRebase& request);

}  // namespace strom::app
