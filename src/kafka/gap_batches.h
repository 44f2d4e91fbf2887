// Keeps batches without records away from consumers. Compaction leaves them, and so do writes that change no
// row of a table. Some clients get past one only offset by offset, or not at all.
// Pure; any thread. Format: docs/formats/kafka.md.
#pragma once

#include "kafka/stored_batch.h"

namespace strom::kafka {

// Whether the first of these stored batches has fewer records than offsets.
bool starts_sparse(ByteView stored);

struct BatchGap {
  size_t bytes = 0;
  model::Offset next;  // after its batches
};
// Returns the leading stored batches that have no record at or after `from`. It may decompress the first one.
// kCorruptRecord.
Result<BatchGap> leading_gap(ByteView stored, model::Offset from);

// Returns those of the Kafka batches that have records, with their leader epochs.
Buffer batches_with_records(Buffer batches, const model::EpochStart& epochs);

// Returns a Kafka batch of kBatchHeaderBytes, without records, that takes a consumer to `end`.
Buffer gap_batch(model::Offset end, const model::EpochStart& epochs);
// The same for a consumer at `from`, which is not 0, that needs a record in each batch. That record is at
// `from` - 1, so the consumer skips it.
Buffer filled_gap_batch(model::Offset from, model::Offset end);
// The same with a commit marker of no producer at the last offset. `prefix` begins with that of the empty
// batch which it replaces.
Buffer marker_gap_batch(ByteView prefix, model::Offset end);

}  // namespace strom::kafka
