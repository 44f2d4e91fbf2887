// Targets for rows, keys, and the batches of primary-key tables.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

// Rows of all formats: what is read is written and read again as the same.
void rows(ByteView input);
std::vector<Buffer> row_seeds();

// Keys that can be decoded: the same.
void keys(ByteView input);
std::vector<Buffer> key_seeds();

// What clients upsert and delete, and the answers of scans.
void kv_batches(ByteView input);
std::vector<Buffer> kv_batch_seeds();
void ordered_entry(ByteView input);
std::vector<Buffer> ordered_entry_seeds();

}  // namespace strom::fuzz
