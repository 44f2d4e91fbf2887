// A sweep reads a whole store in steps, to delete expired rows and to rewrite rows of narrow schemas. Neither
// changes what readers see, so neither is logged. Decision: docs/decisions/0028-row-ttl.md. Blocks: for
// workers.
#pragma once

#include <optional>

#include "kv/store.h"
#include "kv/value_codec.h"

namespace strom::kv {

struct SweepStep {
  BufferedPut put;             // without a mark; a change is valid unless its key was written meanwhile
  std::optional<Buffer> next;  // the key at which the next step starts; nothing after the last step
};

// Examines a bounded number of rows from the key `from` on. Errors of the store; kCorruptRecord.
Result<SweepStep> sweep_step(StoreCursor& cursor, ByteView from, const ValueCodec& values,
                             ExpiryCutoff cutoff);

}  // namespace strom::kv
