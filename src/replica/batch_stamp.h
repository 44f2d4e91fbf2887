// BatchStamp: identifies the history that a copy of a log's rows was made from. Two copies of a cluster that
// write different rows at one offset give them different commit times. The function runs on the log's shard.
// Rationale: docs/decisions/0050-backup-and-restore.md. Fluss has no counterpart.
#pragma once

#include <optional>

#include "log/log.h"

namespace strom::replica {

struct BatchStamp {
  model::Offset end;      // The copy has the rows before this offset.
  model::Timestamp time;  // This is the commit time of the last of them.
};

// Returns the commit time of the row before `end`, or nothing if the local log lacks that row.
async::Task<Result<std::optional<model::Timestamp>>> commit_time_before(log::Log& log, model::Offset end);

}  // namespace strom::replica
