// Finds the batches of a read without copying them, so that they can be sent as a file range. Runs on the
// bucket's shard. Design: docs/decisions/0055-zero-copy-fetches.md.
#pragma once

#include "log/log_reader.h"

namespace strom::log {

// Fewer bytes are cheaper to copy.
inline constexpr size_t kMinFileRangeBytes = 64 << 10;

// Returns the end of the batches that read_segment() would return from `start`, as far as they are below
// `request.file_range->stable_end`. Returns nothing if they must be copied: they are too few, unverified, of
// an older schema, corrupt, or not in the page cache, in which case `io.missed()` may be set. If the reader
// replaces headers, the batches are added to `batches`.
std::optional<BatchPosition> find_range_end(SegmentIo& io, FileCache& files, const Segment& segment,
                                            const SegmentView& view, const ReadRequest& request,
                                            BatchPosition start, std::vector<BatchPosition>& batches);

}  // namespace strom::log
