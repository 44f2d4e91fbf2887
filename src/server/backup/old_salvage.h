// Release 0.4 restores a damaged copy without noting that a lake may have the changes which the KV store has
// lost. This migration adds that note to the lake nodes. Lives on: the home shard.
#pragma once

#include "coordinator/coordinator.h"
#include "fs/file_system.h"
#include "server/core/context.h"

namespace strom::server::backup {

// Whether the table's KV snapshots have a row count, unless it was salvaged.
bool counts_rows(const model::TableOptions& options);
// Like coordinator::awaits_salvage_check(), for a process without the coordinator's state. It reads the
// metadata store once per table.
async::Task<Result<bool>> awaits_salvage_check(Home& home, const model::TableInfo& table,
                                               const model::LakeTableNode& node);
// Runs on the active coordinator until `scope` stops.
async::Task<void> mark_old_salvages(fs::FileSystem& files, coordinator::Coordinator& coordinator,
                                    async::TaskScope& scope);

}  // namespace strom::server::backup
