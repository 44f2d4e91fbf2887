// Each snapshot flushes an SST file, however few rows it has. With increasing keys, these files overlap no
// other, so RocksDB never compacts them. Blocks.
#pragma once

#include "kv/rocks_marks.h"

namespace strom::kv {

// Compacts one run of at least 16 adjacent files below 1 MiB, if there is one. No flush may run meanwhile.
// Fails if that has broken the store.
Status compact_small_files(rocksdb::DB& db, FlushMarks& marks);

}  // namespace strom::kv
