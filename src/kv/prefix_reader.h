// Reads the rows of a prefix lookup from a cursor straight into the response. Blocks: for workers.
#pragma once

#include <span>

#include "kv/store.h"
#include "kv/value_codec.h"

namespace strom::kv {

// Receives the rows of one prefix after the other, on a worker.
class PrefixSink {
 public:
  virtual ~PrefixSink() = default;
  virtual void begin_prefix() = 0;
  // `value` is valid only during the call.
  virtual void add(ByteView value) = 0;
};

struct PrefixTotals {
  size_t rows = 0;
  size_t bytes = 0;  // of the values
};

// For each prefix, gives `sink` the values of the keys that start with it, in key order. kRecordTooLarge if
// they exceed 256 MiB together; errors of the store.
Result<PrefixTotals> read_prefixes(StoreCursor& cursor, ValueReader& values, std::span<const Slice> prefixes,
                                   PrefixSink& sink);

}  // namespace strom::kv
