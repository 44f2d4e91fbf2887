// Rebuilds a lost writer snapshot of a topic from an earlier one and the batch headers after it, in either
// tier. Runs on the bucket's shard. Format: docs/formats/transaction-log.md.
#pragma once

#include <functional>

#include "remote/tiered_log.h"

namespace strom::remote {

struct WriterRebuild {
  model::Offset aborted_from;  // The result has the aborted ranges of the markers from here on.
  model::Offset end;           // A batch that reaches past it is left out.
  std::function<bool()> cancelled = [] { return false; };
};

// Returns the state at `request.end`. Its transactions are exact for all readable records. It lacks the
// sequences and marker numbers from before the replay if no earlier snapshot is left either.
// kStorage (retriable), kCorruptRecord, kLogStorage.
async::Task<Result<log::WriterState>> rebuild_writers(async::EventLoop& loop, TieredLog& log,
                                                      WriterRebuild request);

// Returns the text of the segment's writer snapshot, which may be corrupt, or an empty one if it has none.
// Fails with Cause::kIo while the mount is missing.
async::Task<Result<std::string>> read_remote_writers(LogStore& store, std::string directory,
                                                     model::RemoteSegment segment);

}  // namespace strom::remote
