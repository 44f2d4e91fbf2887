// The edits that compaction makes to stored batches. A sparse batch covers more offsets than it has records.
// Pure; any thread. Format: docs/formats/compaction.md.
#pragma once

#include <functional>

#include "kafka/stored_batch.h"

namespace strom::kafka {

// Calls `visit` for each record of a stored batch. kCorruptRecord.
Status visit_records(const format::LogBatchView& stored, const std::function<void(const Record&)>& visit);

struct OffsetWindow {
  model::Offset from;
  model::Offset to;  // exclusive
};

// Returns a stored batch that starts at `window.from` and has those records of the window that `keep`
// accepts. The window is a non-empty part of the batch's offsets. seal_sparse_batch() must complete the
// result. kCorruptRecord.
Result<Buffer> retain_records(const format::LogBatchView& stored, OffsetWindow window,
                              const std::function<bool(const Record&)>& keep);

// Makes a batch of retain_records() cover the offsets before `end`, and replaces its producer by `writer`,
// which only the Fluss header has. The batch leaves its transaction. `end` is after its last record, and less
// than 2^31 past its start.
void seal_sparse_batch(MutableBytes stored, model::Offset end, model::WriterId writer);

}  // namespace strom::kafka
