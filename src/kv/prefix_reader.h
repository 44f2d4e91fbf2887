// Reads the rows of a prefix lookup from a cursor, a batch at a time. Blocks: for workers.
#pragma once

#include <span>
#include <vector>

#include "kv/store.h"
#include "kv/value_codec.h"

namespace strom::kv {

// For each prefix, the values of the keys that start with it, in key order. kRecordTooLarge if they exceed
// 256 MiB together; errors of the store.
Result<std::vector<std::vector<Slice>>> read_prefixes(StoreCursor& cursor, ValueReader& values,
                                                      std::span<const Slice> prefixes);

}  // namespace strom::kv
