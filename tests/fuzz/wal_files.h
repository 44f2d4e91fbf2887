// The target for the objects, packs, seals and tails of the write-ahead log.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void wal_files(ByteView input);
std::vector<Buffer> wal_file_seeds();

}  // namespace strom::fuzz
