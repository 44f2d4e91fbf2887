// What the changes of a primary-key bucket that its lake lacks do to the lake's files, by position. A process
// keeps that between statements, so a statement reads only the changes that are new to it. Blocks; any thread
// except the connection's loop. Design: docs/decisions/0117-key-index.md.
#pragma once

#include "scan/scan_parts.h"

namespace strom::scan {

// The changes in [from, bucket.end).
struct TailRange {
  tier::SourceBucket bucket;
  model::Offset from;
};

struct TailView {
  std::map<std::string, std::vector<uint32_t>> hidden;  // the rows that the changes override, by data file
  std::vector<bool> is_current;                         // by offset less `from`: that change is its key's row
  // If they fit in memory: the after images with the scan's columns, among them the current ones.
  std::optional<std::vector<columnar::Batch>> rows;
};

// Splits that need no merge, and the view of the tail that is applied to them, if there is one.
struct PlainSplits {
  std::vector<columnar::Split> splits;
  std::optional<TailView> tail;
};

// Whether hide_by_position() may succeed for these splits of one bucket. It does no I/O.
bool may_hide_by_position(const std::vector<columnar::Split>& splits, const std::optional<TailRange>& tail);

// Returns the splits with every row that a newer record or the tail overrides among their deleted rows.
// Returns nothing if the key index is unavailable, or if the tail is gone or too large.
Result<std::optional<PlainSplits>> hide_by_position(const ScanParts& parts,
                                                    std::vector<columnar::Split> splits,
                                                    const std::optional<TailRange>& tail);

// Of a batch of the tail's changes or after images, the current rows.
Result<columnar::Batch> current_rows(const columnar::Batch& changes, const TailView& view,
                                     model::Offset from);

}  // namespace strom::scan
