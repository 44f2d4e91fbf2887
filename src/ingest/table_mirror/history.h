// The rules by which a mirror notices that a bucket of its source has lost rows, or has used their offsets
// again. Pure; any thread. Rationale: docs/decisions/0112-mirrored-tables.md.
#pragma once

#include <cstdint>

#include "ingest/table_mirror/state.h"

namespace strom::ingest::table_mirror {

// What a bucket of the source and its target have now.
struct BucketFacts {
  int64_t start = 0;
  int64_t end = 0;
  int32_t loss_epoch = kUnknownLossEpoch;
  int64_t written = 0;  // The target's highest position, which may be past the checkpoint.
};

enum class BucketHistory : uint8_t {
  kIntact,
  kLossEpoch,  // The source has accepted a loss of rows.
  kShorter,    // Its log ends before reached_offset().
  kExpired,    // It starts after the next offset to read.
};

// Returns an offset that the source's log has provably had.
int64_t reached_offset(const BucketState& state, const BucketFacts& facts);
BucketHistory judge_history(const BucketState& state, const BucketFacts& facts);

struct ReadBatch {
  int64_t base = 0;   // of the whole batch
  int64_t first = 0;  // of the part that the scan returned
  int64_t end = 0;
  int64_t commit_time = 0;
};

// Follows one uninterrupted scan of a bucket. The scan reads the last seen batch again, and compares it.
class BucketCursor {
 public:
  // Returns the offset at which the scan must begin, in a log that starts at `start`.
  int64_t begin(BucketState& state, int64_t start);
  // Returns false if the batch belongs to another history. Otherwise write its rows from state.next on, and
  // then call advance(batch.end).
  bool take(BucketState& state, const ReadBatch& batch);
  // The scan has returned all rows below `offset`. Returns false if the seen batch was not among them.
  bool advance(BucketState& state, int64_t offset) const;
  // Whether the scan has begun, and no comparison is open.
  bool verified() const { return begun_ && !comparing_; }

 private:
  bool begun_ = false;
  bool comparing_ = false;
  bool reading_ = false;  // A batch was taken, so the next one must be whole.
};

}  // namespace strom::ingest::table_mirror
