// The ranges of writer IDs that clients choose themselves. IDs from INIT_WRITER are lower, and those of Kafka
// producers are higher. Pure. Written down in docs/decisions/0066-http-writes.md.
#pragma once

#include <chrono>
#include <cstdint>

#include "model/ids.h"

namespace strom::model {

// The IDs from `first`, which is a power of two, up to twice that.
struct WriterRange {
  int64_t first = 0;
  // A log may forget a writer after this idle time, even if server.writer-id.expiration-time is longer.
  std::chrono::milliseconds lifetime{};

  constexpr bool contains(WriterId writer) const { return writer.value / first == 1; }
  constexpr WriterId id_of(uint64_t hash) const {
    return WriterId(first + static_cast<int64_t>(hash % static_cast<uint64_t>(first)));
  }
};

// Ordinary idempotent writers that serve a single request.
inline constexpr WriterRange kShortLivedWriters{int64_t{1} << 59, std::chrono::hours(1)};
// Each of these IDs names one batch of a bucket, and the sequence is that batch's fingerprint.
inline constexpr WriterRange kSingleBatchWriters{int64_t{1} << 60, std::chrono::hours(24)};

}  // namespace strom::model
