// Renumbers a finished KV batch. Pure. Format: docs/formats/kv-batch.md.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"

namespace strom::format {

// Replaces the sequence and the CRC of a batch from KvBatchBuilder::finish().
void set_kv_batch_sequence(MutableBytes batch, model::BatchSequence sequence);

}  // namespace strom::format
