// The limits of a mirrored topic's offsets. Constants; any thread. Format: docs/formats/mirrored-topics.md.
#pragma once

#include <cstdint>

namespace strom::model {

// Later offsets must never overflow.
inline constexpr int64_t kMaxMirrorOffset = int64_t{1} << 62;
// Empty batches cover at most this many offsets in a row, which takes 8,193 segments. That is also the
// highest start offset of a diskless topic.
inline constexpr int64_t kMaxMirrorGap = int64_t{1} << 44;

}  // namespace strom::model
