// WriterSnapshot: the state of a log's writers at an offset, as a file: Fluss's document with the last batch
// of each writer, and the rest of its window in a member of our own. Any thread. Format:
// docs/formats/writer-snapshot.md. Upstream counterpart: server/log/WriterStateManager.
#pragma once

#include <string>

#include "async/disk.h"
#include "log/writer_state.h"

namespace strom::log {

struct WriterSnapshot {
  model::Offset offset;  // covers the batches before it
  std::string json;
};

WriterSnapshot make_writer_snapshot(const WriterState& writers, model::Offset offset);
// kCorruptMessage when `json` is no snapshot that can have been made at `offset`.
Result<WriterState> parse_writer_snapshot(std::string_view json, model::Offset offset);
// The same for only the transactions, which costs little even if there are many writers.
Result<TransactionState> parse_snapshot_transactions(std::string_view json, model::Offset offset);
// Returns the text of a snapshot file, which may be corrupt, or an empty one if there is no file. A snapshot
// above the limits is first reduced to them in place. Blocks.
Result<std::string> read_writer_snapshot(async::Disk& disk, const std::string& path, model::Offset offset,
                                         const WriterLimits& limits);

}  // namespace strom::log
